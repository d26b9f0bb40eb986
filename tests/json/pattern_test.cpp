#include "json/pattern.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace holdfast::json {
namespace {

bool pattern_is_in(std::string_view pattern, std::string_view text) {
  return Pattern::compile(pattern).value().is_in(text, WorkLimit());
}

TEST(JsonPattern, EachPartOfTheSyntax_HasItsMeaningInRust) {
  struct Case {
    std::string_view pattern, fitting, other;
  };
  const std::vector<Case> cases{{"^$", "", "\n"},
                                {"^a.c$", "a😀c", "a\nc"},
                                {"(?s)a.c", "a\nc", "ac"},
                                {"(?m)^b$", "a\nb\nc", "ab"},
                                {R"(\Aa|b\z)", "cb", "bca"},
                                {"^(ab|)+?c{2,3}$", "ababccc", "abcccc"},
                                {"^a{2,}b**$", "aaa", "ab"},
                                {"^(?P<one>a)(?<two>b){2}$", "abb", "ab"},
                                {"(?i)straße", "STRAẞE", "STRASSE"},
                                {"(?i)ος k", "ΟΣ \u212a", "ος c"},
                                {"(a(?i)b|c)d", "Cd", "aBD"},
                                {"(?i)a(?-i:b)", "Ab", "AB"},
                                {"(?i)[^é]", "e", "É"},
                                {"^[]a-c-]+$", "]b-", "d"},
                                {"^[x[^[:alnum:]]]+$", "x.é", "y"},
                                {R"(^\w+\s\d$)", "Größe_\u00a0٣", "a-b 1"},
                                {R"(^[\W\d]\S\D$)", "-ab", "aab"},
                                {R"(^\p{Lu}\pL\P{N}$)", "Éя.", "éя."},
                                {R"(\bcafé\b)", "un café.", "cafés"},
                                {R"(é\Bs)", "cafés", "café s"},
                                {R"(\x41\u00e9\x{1F600}\t\.\%%)", "Aé😀\t.%%", "Aé😀\tx%%"},
                                {R"([^\s\S]|\x00)", std::string_view("\0", 1), "a"}};
  for (const auto& [pattern, fitting, other] : cases) {
    EXPECT_TRUE(pattern_is_in(pattern, fitting)) << pattern;
    EXPECT_FALSE(pattern_is_in(pattern, other)) << pattern;
  }
}

// Patterns must follow Unicode 14 even if the installed libraries know a later version. Unicode 15
// added the letter U+1E4D0, and 15.1 the case folding of U+1FD3 to U+0390.
TEST(JsonPattern, NewerUnicode_IsUnknownWithEachLibrary) {
  EXPECT_FALSE(pattern_is_in(R"(\w|\pL)", "\U0001e4d0"));
  EXPECT_FALSE(pattern_is_in("(?i)\u0390", "\u1fd3"));
}

TEST(JsonPattern, Malformed_MatchesNothing) {
  for (const char* pattern : {"(a", "a)", "[a", "*a", "a{", "a{2,1}", "[b-a]|a", "a\\", R"((a)\1)",
                              "a(?=a)", "(?<=a)a>", R"(\Qa\E)", R"(\C)", R"(a|\x{110000})"})
    EXPECT_FALSE(pattern_is_in(pattern, "aa{(a)>")) << pattern;
}

TEST(JsonPattern, UnsupportedOrTooLarge_IsRefused) {
  for (const std::string& pattern : std::vector<std::string>{
           R"(\p{Greek})", "[a-z&&b]", "(?x)a", R"(\<a)", "a{1000}", "(a{40}){40}", "a{4000000000}",
           std::string(40, '('), '[' + std::string(1024, 'a') + ']'})
    EXPECT_FALSE(Pattern::compile(pattern)) << pattern;
}

TEST(JsonPattern, LargestProgram_FitsIntoTheLibrary) {
  std::string all, every_second;
  for (int code = 0x100; code < 0x100 + 240; ++code) {
    const std::string letter{static_cast<char>(0xc0 | code >> 6),
                             static_cast<char>(0x80 | (code & 63))};
    all += letter;
    if (code % 2 == 0) every_second += letter;
  }
  EXPECT_TRUE(pattern_is_in(all + "|[" + every_second + "]{0,750}", ""));
}

TEST(JsonPattern, NestedRepetitions_CountWorkByTheLengthOfTheText) {
  const Pattern pattern = Pattern::compile("^(a+)+$").value();
  const std::string text = std::string(10'000, 'a') + '!';
  const WorkLimit enough(1'000'000);
  EXPECT_FALSE(pattern.is_in(text, enough));
  EXPECT_FALSE(enough.is_reached());
  const WorkLimit little(10'000);
  EXPECT_FALSE(pattern.is_in(text.substr(0, 9000), little));
  EXPECT_TRUE(little.is_reached());
}

}  // namespace
}  // namespace holdfast::json
