#include "json/parser.hpp"

#include <gtest/gtest.h>

#include <bit>
#include <cmath>
#include <initializer_list>
#include <utility>

#include "base/prng.hpp"
#include "json/format.hpp"
#include "json/scalars.hpp"
#include "json/syntax_error.hpp"

namespace holdfast::json {
namespace {

std::string compact_or_error(std::string_view text) {
  const auto parsed = to_compact(text);
  return parsed ? parsed->text : parsed.error();
}

void expect_parsed(std::initializer_list<std::pair<std::string_view, std::string_view>> cases) {
  for (const auto& [text, expected] : cases) EXPECT_EQ(compact_or_error(text), expected) << text;
}

TEST(JsonParser, EachValue_HasOneCompactForm) {
  expect_parsed({
      {" { \"a\" :\t[ 1 , true ,\r\nnull , { } ] } ", R"({"a":[1,true,null,{}]})"},
      {R"("\u0041\/\u00e4\ud83d\ude00\u000A\u001F\"\\")", R"("A/ä😀\n\u001f\"\\")"},
      {"[2.50,25E-1,3e0,-0,0.00001,0.000001,1e15,1e16,-1e-400]",
       "[2.5,2.5,3.0,-0.0,0.00001,1e-6,1000000000000000.0,1e+16,-0.0]"},
      {"[-9223372036854775808,18446744073709551615,18446744073709551616]",
       "[-9223372036854775808,18446744073709551615,1.8446744073709552e+19]"},
  });
}

TEST(JsonParser, RepeatedName_KeepsItsFirstPlaceAndLastValue) {
  expect_parsed({{R"({"a":1,"b":{"a":2,"a":[3]},"\u0061":4,"a":5})", R"({"a":5,"b":{"a":[3]}})"}});
  std::string others;
  for (int i = 0; i < 100; ++i) others.append(",\"").append(std::to_string(i)) += "\":0";
  EXPECT_EQ(compact_or_error(R"({"a":1)" + others + R"(,"a":2})"), R"({"a":2)" + others + "}");
}

// Scripts can see these error messages, so all replicas must produce the same text, whichever
// version of Boost they were built with.
TEST(JsonParser, BadText_GetsAnErrorThatSaysWhere) {
  expect_parsed({
      {"", "invalid JSON: unexpected end at line 1 column 1"},
      {"[1,", "invalid JSON: unexpected end at line 1 column 4"},
      {"[1,\n 2,]", "invalid JSON: trailing comma at line 2 column 4"},
      {"{a:1}", "invalid JSON: expected a name in double quotes at line 1 column 2"},
      {"{} 1", "invalid JSON: trailing characters at line 1 column 4"},
      {"[1e309]", "invalid JSON: number out of range at line 1 column 2"},
  });
  EXPECT_EQ(to_compact("[true,nil,1]", {.names_causes = false}).error(),
            "invalid JSON: syntax error at line 1 column 7");
}

TEST(JsonParser, BadText_GetsAnErrorThatSaysWhy) {
  const std::vector<std::pair<std::string_view, std::vector<std::string_view>>> texts_by_cause{
      {"surrogate", {R"("\ud83d")", R"("\ud83dx")", R"("\ude00")", R"({"\ud83d\u0041":1})"}},
      {"escape", {R"("C:\data")", R"("\u12")", R"("\u+123")", R"("\'")"}},
      {"UTF-8",
       {"\"caf\xe9\"", "\"\xc0\xaf\"", "\"\xed\xa0\x80\"", "\"\xf4\x90\x80\x80\"", "\xe9"}},
      {"control character", {"\"1\t2\"", "{\"\n\":1}", "[\x01]"}},
      {"BOM", {"\xef\xbb\xbf{}", "\xff\xfe{"}},
      {"NaN or Infinity", {"NaN", "[-Infinity]", R"({"a":nan})"}},
      {"trailing comma", {R"({"a":1, })"}},
      {"comment", {"/**/1", "[1] // one"}},
      {"single quote", {"{'a':1}", "['a']"}},
      {"leading zero", {"01", "[-007]"}},
      {"digit", {"[1.]", "[-]", "[1e]", "+1", ".5"}},
      {"expected a value", {"tea", "[True]", "[nil]", "[,1]"}},
      {"expected ','", {"[1 2]", R"({"a":1])"}},
      {"expected ':'", {R"({"a" 1})"}},
      {"unexpected end", {"tru", "1.", "-", "\"a", "\"a\\", R"({"a")"}}};
  for (const auto& [cause, texts] : texts_by_cause) {
    for (const std::string_view text : texts)
      EXPECT_TRUE(to_compact(text).error().contains(cause)) << text << to_compact(text).error();
  }
}

TEST(JsonParser, DamagedTexts_AreRefusedIfAndOnlyIfACauseIsFound) {
  const std::string_view whole = R"( {"a\n":[-0.5e-1,10,true,null,{}],"\ud83d\ude00é😀":[]} )";
  for (std::size_t at = 0; at < whole.size(); ++at) {
    for (int byte = 0; byte < 256; ++byte) {
      std::string text(whole);
      text[at] = static_cast<char>(byte);
      ASSERT_NE(to_compact(text).has_value(), find_syntax_error(text).has_value()) << text;
    }
  }
}

TEST(JsonParser, Depth_IsLimited) {
  EXPECT_EQ(to_compact(std::string(128, '[') + std::string(128, ']')).value().depth, 128U);
  EXPECT_EQ(compact_or_error(std::string(100'000, '[')),
            "invalid JSON: more than 128 levels at line 1 column 129");
}

TEST(JsonParser, RandomDoubles_KeepTheirValues) {
  Prng random(1);
  for (int i = 0; i < 10'000; ++i) {
    const double value = i % 2 == 0 ? std::bit_cast<double>(random.next())
                                    : static_cast<double>(random.next() >> (i % 64)) / 1e6;
    if (!std::isfinite(value)) continue;
    std::string text;
    append_number(text, value);
    ASSERT_EQ(compact_or_error(text), text);
    ASSERT_EQ(std::get<double>(read_number(text).value()), value);
  }
}

TEST(JsonFormat, Indentation_LeavesStringsAndEmptyContainersAlone) {
  const std::string text = R"({"a":[1,"[,:"],"b":{}})";
  const std::string lines = R"({|>"a":_[|>>1,|>>"[,:"|>],|>"b":_{}|})";
  EXPECT_EQ(formatted(text, {">", "|", "_"}, lines.size()).value(), lines);
  EXPECT_FALSE(formatted(text, {">", "|", "_"}, lines.size() - 1));
}

}  // namespace
}  // namespace holdfast::json
