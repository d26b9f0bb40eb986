#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "search/sample_index.hpp"

namespace holdfast::search {
namespace {

Source text_document(std::string_view text) {
  collection::Hash hash;
  hash.set("t", text);
  return Source(hash);
}

std::string search_for(const SampleIndex& index, std::string_view query,
                       const std::string& options = "") {
  const Line line("i query NOCONTENT " + options);
  std::vector<std::string_view> words(line.words().begin(), line.words().end());
  words[1] = query;
  return index.ask_whole(Verb::kSearch, words);
}

struct WordCase {
  std::string_view text;
  std::string_view query;
  std::string search_options = {};
  std::string index_options = {};
};

void expect_reply(std::initializer_list<WordCase> cases, std::string_view reply) {
  for (const WordCase& each : cases) {
    SampleIndex index(each.index_options + " SCHEMA t TEXT");
    index.whole.put("a", text_document(each.text), 0);
    for (const char* dialect : {" DIALECT 1", " DIALECT 2"}) {
      EXPECT_EQ(search_for(index, each.query, each.search_options + dialect), reply)
          << each.query << " in " << each.text;
    }
  }
}

TEST(SearchWords, WordBesideMarks_IsFound) {
  expect_reply({{"Anna’s “refund”", "refund"},
                {"Anna’s “refunds”", "anna refunded"},
                {"gratuite\u00a0: retour", "gratuite"},
                {"Die „Häuser“", "haus", "", "LANGUAGE german"},
                {"¿Dónde está?", "dónde"},
                {"退款，谢谢。", "谢谢"},
                {"\ufeffone\u200btwo\u0085three\u2028four", R"("one two three four")"},
                {"full—the—refund", R"("full refund")"},
                {"“refund”", "ref*"},
                {"“refund”", "*und"},
                {"“refund”", "%refnd%"},
                {"“refund”", "w'r?fund'"},
                {"\xff’refund\xe2\x80", "refund\xe2\x80"}},
               "[1 a]");
}

TEST(SearchWords, QueryWithMarks_FindsOtherSpellings) {
  expect_reply({{"l'agence", "l’agence"},
                {"l'agence", "l’ag*"},
                {"l'agence", "$p", "PARAMS 2 p l’agence"},
                {"refunds", "“refund”"},
                {"refund", "« refund »"},
                {"full refund", "full — refund"},
                {"full refund", "“the” refund"},
                {"full refund", "\"full\u00a0refund\""},
                {"full refund", R"("full — refund")"}},
               "[1 a]");
}

TEST(SearchWords, WholeWordWithMarks_IsFound) {
  expect_reply({{"l’agence", "l’agence", "VERBATIM"},
                {"l’agence", "l’a*"},
                {"l’agence", R"("l’agence")"},
                {"l’agence", "$p", "PARAMS 2 p l’agence"},
                {"l’agences", "l’agence", "", "LANGUAGE french"},
                {"Anna’s", "*’s"},
                {"don’t", "%dont%"},
                {"don’t", "w'don?t'"},
                {"“the”", "“the”"},
                {"“the”", R"("“the”")"},
                {"x “the” “a”", R"("“the” “a”")"},
                {"—", "—"},
                {"—", "— | other"},
                {"— …", "— …"},
                {"x — y", R"("x — y")"},
                {R"(x foo\’bar)", R"("x foo’bar")"},
                {"x foo’bar", R"("x foo\’bar")"},
                {R"(e\-mail’s)", R"(e\-mail’s)"},
                {"col·legi", "col·legis", "", "LANGUAGE catalan"},
                {"ג׳ירפה", "ג׳ירפה"},
                {"می\u200cروم", "می\u200cروم"},
                {"l’agence", "l’agence", "", "STOPWORDS 2 l agence"},
                {"we don’t know", R"("we know")", "", "STOPWORDS 1 don’t"},
                {"we know", "we don’t know", "", "STOPWORDS 1 don’t"}},
               "[1 a]");
}

TEST(SearchWords, OtherWordsAndOrders_AreNotFound) {
  expect_reply({{"agence", "l’agence"},
                {"agence l", R"("l’agence")"},
                {"full—cash—refund", R"("full refund")"},
                {"… x —", R"("… —")"},
                {"“the”", "the"},
                {"refund", "—"},
                {"refund", "refund $p", "PARAMS 2 p —"},
                {"“refund”", "-refund"},
                {"می\u200cروم", "روم"},
                {"5€", "5"}},
               "[0]");
}

TEST(SearchWords, Tag_IsNotSplitAtMarks) {
  SampleIndex index("SCHEMA t TAG");
  index.whole.put("a", text_document("l’agence"), 0);
  EXPECT_EQ(search_for(index, "@t:{l’agence}"), "[1 a]");
  EXPECT_EQ(search_for(index, "@t:{agence}"), "[0]");
}

TEST(SearchWords, Marks_DoNotChangeTheScore) {
  SampleIndex marked("SCHEMA t TEXT"), plain("SCHEMA t TEXT");
  marked.whole.put("a", text_document("—"), 0);
  EXPECT_THAT(search_for(marked, "—", "WITHSCORES"), ::testing::StartsWith("[1 a 0."));
  marked.whole.put("a", text_document("Anna’s — “refund”"), 0);
  plain.whole.put("a", text_document("Anna's - refund"), 0);
  for (SampleIndex* index : {&marked, &plain}) index->whole.put("b", text_document("other"), 0);
  EXPECT_EQ(search_for(marked, "refund", "WITHSCORES"), search_for(plain, "refund", "WITHSCORES"));
}

TEST(SearchWords, HugeTokens_AreReadAndRemovedInShortSteps) {
  constexpr std::uint64_t kStepWorkMax = 3'000'000;
  const char* const cases[][2] = {{"TEXT", "谢"}, {"TEXT", "Я"},    {"TEXT", "\u00a0"},
                                  {"TAG", "xЯ"},  {"TEXT", "\x80"}, {"TEXT", "refunded\u00a0"}};
  for (const auto& [type, unit] : cases) {
    std::string text;
    while (text.size() < 400'000) text += unit;
    SampleIndex index(std::string("SCHEMA t ") + type);
    std::uint64_t longest = index.whole.put("a", text_document(text), 0, 1);
    while (index.whole.is_busy()) longest = std::max(longest, index.whole.go_on(1));
    const bool is_tag = std::string_view(type) == "TAG";
    EXPECT_EQ(search_for(index, is_tag ? "@t:{" + text + "}" : text + "*"), "[1 a]") << unit;
    index.whole.put("a", {}, 0);
    while (index.whole.has_garbage()) longest = std::max(longest, index.whole.clean_up(1));
    EXPECT_LT(longest, kStepWorkMax) << unit;
    EXPECT_THAT(index.ask_whole(Verb::kInfo, Line("i").words()),
                ::testing::HasSubstr("num_terms 0 num_records 0"));
  }
}

}  // namespace
}  // namespace holdfast::search
