#include "json/pattern.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "json/document.hpp"
#include "json/path.hpp"

namespace holdfast::json {
namespace {

Document string_document(std::string_view bytes) {
  std::string text;
  append_string(text, bytes);
  return Document::of(text);
}

// Returns the work for each byte of a long text.
std::uint64_t work_of_matching(const std::string& pattern, Rules rules = {}) {
  constexpr std::size_t kBytes = 10'000;
  const Pattern compiled = Pattern::compile(pattern).value();
  const Document text = string_document(std::string(kBytes, '.'));
  const WorkLimit limit;
  EXPECT_FALSE(compiled.is_in(StringReader(text.root(), limit), limit, rules));
  return limit.work() / kBytes;
}

bool pattern_is_in(std::string_view pattern, std::string_view text) {
  const WorkLimit never;
  return Pattern::compile(pattern).value().is_in(StringReader(string_document(text).root(), never),
                                                 never);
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
  const Document text = string_document(std::string(10'000, 'a') + '!');
  const Document matching = string_document(std::string(9000, 'a'));
  const WorkLimit enough(1'000'000);
  EXPECT_FALSE(pattern.is_in(StringReader(text.root(), enough), enough));
  EXPECT_FALSE(enough.is_reached());
  const WorkLimit little(10'000);
  EXPECT_FALSE(pattern.is_in(StringReader(matching.root(), little), little));
  EXPECT_TRUE(little.is_reached());
}

TEST(JsonPattern, ManyAlternatives_CountOnlyWhatCanBeActiveAtOnce) {
  std::string words = "needle";
  for (int i = 1; i < 30; ++i) words += "|" + std::to_string(i * 7'654'321);
  const std::uint64_t allowed = work_allowed_for(2) - work_allowed_for(1);
  EXPECT_LT(work_of_matching("(?i)\\b(" + words + ")\\b"), 20U);
  EXPECT_LT(work_of_matching("(" + words + ")s?"), allowed);
  EXPECT_GT(work_of_matching(words, {.counts_active_parts = false}), allowed);
  // The automata of these patterns have too many states to keep.
  for (const std::string& costly : {"a" + std::string(200, '.') + "b", std::string("a[ab]{200}c")})
    EXPECT_GT(work_of_matching(costly), allowed) << costly;
}

TEST(JsonPattern, LongString_IsSplitInNoEscapeOrCharacter) {
  for (std::size_t shift = 0; shift < 15; ++shift) {
    std::string text(shift, 'x');
    while (text.size() < StringReader::kPieceBytes) text += "\1\\u😀\n";
    EXPECT_TRUE(pattern_is_in(R"(^x*(\x01\\u😀\n)+$)", text)) << shift;
    const Document document = string_document(text);
    const WorkLimit reading;
    EXPECT_EQ(StringReader(document.root(), reading).take_rest(), text);
    const std::uint64_t work = reading.work();
    const WorkLimit copying;
    document.root().string();
    EXPECT_EQ(work, copying.work());
  }
}

}  // namespace
}  // namespace holdfast::json
