#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <span>

#include "base/prng.hpp"
#include "search/sample_index.hpp"

namespace holdfast::search {
namespace {

TEST(SearchUpkeep, WrongValue_LeavesItsDocumentOutUntilItIsMended) {
  for (const char* fields : {"km far", "km nan", "start 200,0", "v <1>"}) {
    SampleIndex index = trails();
    index.set("a", fields);
    EXPECT_EQ(index.ask("-@code:{x} NOCONTENT"), "[2 c d]");
    for (const char* fact : {"num_docs 3", "hash_indexing_failures 1", "error key a"})
      EXPECT_THAT(index.ask_shards(Verb::kInfo, Line("i").words()), ::testing::HasSubstr(fact));
    index.set("a", "km 2");
    EXPECT_EQ(index.ask("'@km:[0 2]' NOCONTENT"), "[1 a]");
    EXPECT_EQ(index.whole.failures().count, 0U);
  }
}

TEST(SearchUpkeep, PartOfAnArrivingDocument_IsNotIndexed) {
  SampleIndex index("ON JSON SCHEMA $.g AS g TAG");
  json::Document document;
  for (const char* piece : {R"({"g":["x)", R"(y")", "]}"}) {
    EXPECT_EQ(index.whole.size() + index.whole.failures().count, 0U);
    ASSERT_TRUE(document.add_piece(piece));
    index.put("a", document);
  }
  EXPECT_EQ(index.ask("@g:{xy} NOCONTENT"), "[1 a]");
}

TEST(SearchUpkeep, ExpiredAndHiddenKeys_AreSkippedBeforeTheNearestAreChosen) {
  SampleIndex index = trails();
  index.set("a", "code gone v <0,0>", 100);
  const SlotSet hidden({key_slot("b"), key_slot("b")});
  index.scope = {.now_ms = 100, .hidden = &hidden};
  EXPECT_EQ(index.ask("'*=>[KNN 1 @v $q]' NOCONTENT PARAMS 2 q <0,0>"), "[1 c]");
  EXPECT_EQ(index.ask("* LIMIT 0 0"), "[2]");
  EXPECT_EQ(index.ask("code", Verb::kTagValues), "[]");
  EXPECT_THAT(some_keys(index.whole, 9, index.scope), ::testing::UnorderedElementsAre("c", "d"));
}

TEST(SearchUpkeep, ExpiredField_IsMissing) {
  SampleIndex index("SCHEMA g TAG INDEXMISSING");
  collection::Hash hash;
  hash.set("g", "x", 100);
  hash.set("other", "y", 200);
  index.put("a", hash);
  index.scope.now_ms = 200;
  EXPECT_EQ(index.ask("*"), "[0]");
  index.scope.now_ms = 100;
  EXPECT_EQ(index.ask("ismissing(@g)"), "[1 a [other y]]");
  index.scope.now_ms = 99;
  EXPECT_EQ(index.ask("@g:{x}"), "[1 a [g x other y]]");
}

TEST(SearchUpkeep, Clone_OutlivesChangesAndTheOriginal) {
  SampleIndex index = trails();
  Index copy = index.whole.clone();
  const std::string query = "'walks=>[KNN 2 @v $q]' PARAMS 2 q <0,0>";
  const std::string before = index.ask(query);
  index.whole.put("a", {}, 0, UINT64_MAX);
  while (index.whole.destroy_part()) {
  }
  index.whole = std::move(copy);
  EXPECT_EQ(index.ask(query), before);
}

// The schema for numbered_fields(), which derives all fields of a document from one number.
constexpr const char* kNumberedSchema = "SCHEMA g TAG n NUMERIC t TEXT p GEO same NUMERIC";
std::string numbered_fields(std::uint64_t n) {
  return std::string("n ").append(std::to_string(n)) + " g all," + std::to_string(n % 7) +
         " t cats.w" + std::to_string(n) + " p " + std::to_string(n % 50) + ",0";
}

struct DrawnQuery {
  std::string text;
  std::function<bool(std::uint64_t)> matches;
};

DrawnQuery draw_query(Prng& random, int depth) {
  const std::uint64_t x = random.below(50);
  const std::string digits = std::to_string(x);
  if (depth == 0) {
    const DrawnQuery leaves[] = {
        {"@g:{" + digits + "|3}", [=](auto n) { return n % 7 == x || n % 7 == 3; }},
        {"@n:[(" + digits + " 60]", [=](auto n) { return n > x && n <= 60; }},
        {"@p:[" + digits + " 0 50 km]", [=](auto n) { return n % 50 == x; }},
        {"(cat w" + digits + ")", [=](auto n) { return n == x; }},
        {"@t:w" + digits + "*", [=](auto n) { return std::to_string(n).starts_with(digits); }}};
    return leaves[random.below(std::size(leaves))];
  }
  const DrawnQuery a = draw_query(random, depth - 1);
  const DrawnQuery b = draw_query(random, depth - 1);
  if (x % 3 == 0)
    return {"(" + a.text + "|" + b.text + ")",
            [=](auto n) { return a.matches(n) || b.matches(n); }};
  if (x % 3 == 1)
    return {"(" + a.text + " " + b.text + ")",
            [=](auto n) { return a.matches(n) && b.matches(n); }};
  return {"-" + a.text, [=](auto n) { return !a.matches(n); }};
}

TEST(SearchUpkeep, RandomChangesAndQueries_AgreeWithAScan) {
  Prng random(1);
  SampleIndex index(kNumberedSchema);
  std::map<std::string, std::uint64_t> model;
  for (int round = 0; round < 1500; ++round) {
    const std::string changed = std::to_string(random.below(500));
    if (random.below(4) == 0) {
      model.erase(changed);
      index.erase(changed);
    } else {
      model[changed] = random.below(200);
      index.set(changed, numbered_fields(model[changed]));
    }
    index.whole.clean_up(random.below(4000));
    if (round % 15 != 0) continue;
    const DrawnQuery query = draw_query(random, round % 4);
    std::string keys;
    for (const auto& [key, n] : model) {
      if (query.matches(n)) keys += " " + key;
    }
    const std::string count = std::to_string(std::ranges::count(keys, ' '));
    ASSERT_EQ(index.ask("'" + query.text + "' NOCONTENT SORTBY same LIMIT 0 500 DIALECT 2"),
              ("[" + count).append(keys) + "]")
        << query.text;
  }
}

// Returns words such as "w7", of which the lower numbers are more common.
std::vector<std::string> draw_words(Prng& random, std::size_t count, std::uint64_t vocabulary) {
  std::vector<std::string> words(count, "w");
  for (std::string& word : words)
    word += std::to_string(random.below(1 + random.below(vocabulary)));
  return words;
}

std::string spaced(std::span<const std::string> words) {
  std::string text;
  for (const std::string& word : words) text.append(word).append(" ");
  return text;
}

Source hash_with(std::string_view field, std::string_view value) {
  collection::Hash hash;
  hash.set(field, value);
  return Source(hash);
}

// One index is updated many times in tiny steps, so it holds leftovers of old texts. It must answer
// like a fresh index that has seen only the final texts.
TEST(SearchUpkeep, LongTextsInSteps_GiveThePhrasesAndScoresOfAFreshIndex) {
  Prng random(1);
  SampleIndex index("SCHEMA t TEXT");
  std::map<std::string, std::vector<std::string>> texts;
  for (int round = 0; round < 40; ++round) {
    const std::string key = std::to_string(random.below(6));
    const bool erases = random.below(4) == 0;
    texts[key] = draw_words(random, erases ? 0 : 1 + random.below(round % 2 == 0 ? 9 : 1200), 30);
    index.whole.put(key, erases ? Source() : hash_with("t", spaced(texts[key])), 0, 1);
    for (; index.whole.is_busy(); index.whole.go_on(1)) index.whole.clean_up(random.below(2));
    if (round % 5 != 4) continue;

    SampleIndex fresh("SCHEMA t TEXT");
    for (const auto& [name, words] : texts)
      fresh.whole.put(name, words.empty() ? Source() : hash_with("t", spaced(words)), 0);
    for (std::size_t length = 2; length <= 4; ++length) {
      const std::vector<std::string> phrase = draw_words(random, length, 8);
      const auto count = std::ranges::count_if(texts, [&](const auto& text) {
        return !std::ranges::search(text.second, phrase).empty();
      });
      const Line line("i '\"" + spaced(phrase) + "\"' NOCONTENT WITHSCORES");
      const std::string reply = index.ask_whole(Verb::kSearch, line.words());
      EXPECT_EQ(std::stol(reply.substr(1)), count) << spaced(phrase);
      EXPECT_EQ(reply, fresh.ask_whole(Verb::kSearch, line.words()));
    }
  }
  for (const auto& [key, words] : texts) index.whole.put(key, {}, 0);
  index.whole.clean_up(UINT64_MAX);
  EXPECT_THAT(index.ask_whole(Verb::kInfo, Line("i").words()),
              ::testing::HasSubstr("num_terms 0 num_records 0"));
}

TEST(SearchUpkeep, Phrase_SpansNoTwoValuesOrFields) {
  SampleIndex index("ON JSON SCHEMA $.t[*] AS t TEXT $.u AS u TEXT");
  index.set("a", R"({"t":["red","fox"],"u":"owl red"})");
  index.set("b", R"({"t":["owl"],"u":"red red fox"})");
  EXPECT_EQ(index.ask(R"('"red fox"' NOCONTENT)"), "[1 b]");
  EXPECT_EQ(index.ask(R"('"owl red"' NOCONTENT)"), "[1 a]");
  EXPECT_EQ(index.ask(R"('"red red"' NOCONTENT)"), "[1 b]");
}

TEST(SearchUpkeep, Phrase_TakesAtMostThreeTimesTheWorkOfItsWords) {
  Prng random(1);
  SampleIndex index("SCHEMA t TEXT");
  for (int key = 0; key < 50; ++key)
    index.whole.put(std::to_string(key), hash_with("t", spaced(draw_words(random, 200, 50))), 0);
  const auto work_of = [&](const char* query) {
    std::uint64_t work = 0;
    index.scope.work_done = &work;
    index.ask_whole(Verb::kSearch, Line(query).words());
    return work;
  };
  EXPECT_LT(work_of(R"(i '"w1 w2"' NOCONTENT)"), 3 * work_of("i 'w1 w2' NOCONTENT VERBATIM"));
}

TEST(SearchUpkeep, LongText_IsReadAndRemovedInShortSteps) {
  constexpr std::uint64_t kStepWorkMax = 3'000'000;
  Prng random(1);
  SampleIndex index("SCHEMA t TEXT");
  const Source text = hash_with("t", spaced(draw_words(random, 8000, 100'000)));
  std::uint64_t longest = index.whole.put("a", text, 0, 1);
  while (index.whole.is_busy()) longest = std::max(longest, index.whole.go_on(1));
  EXPECT_LT(index.whole.put("a", {}, 0), 10'000U);
  EXPECT_EQ(index.ask_whole(Verb::kSearch, Line("i w1*").words()), "[0]");
  while (index.whole.has_garbage()) longest = std::max(longest, index.whole.clean_up(1));
  EXPECT_LT(longest, kStepWorkMax);
}

TEST(SearchUpkeep, SelectiveQuery_TakesNoMoreWorkInALargerIndex) {
  const auto work_among = [](std::uint64_t documents) {
    SampleIndex index(kNumberedSchema);
    for (std::uint64_t n = 0; n < documents; ++n) index.set(std::to_string(n), numbered_fields(n));
    std::uint64_t work = 0;
    index.scope.work_done = &work;
    EXPECT_EQ(index.ask("'@g:{all} -@g:{1} @n:[0 inf] cat w7' NOCONTENT DIALECT 2"), "[1 7]");
    return work;
  };
  EXPECT_LT(work_among(1500), work_among(150) * 11 / 10);
}

}  // namespace
}  // namespace holdfast::search
