#include "search/paging.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "search/cursor_rows.hpp"
#include "search/sample_index.hpp"

namespace holdfast::search {
namespace {

SampleIndex padded_numbers(int count) {
  SampleIndex index("SCHEMA n NUMERIC");
  const std::string padding(2000, 'x');
  for (int n = 0; n < count; ++n)
    index.set(std::to_string(n), std::string("n ").append(std::to_string(n)) + " pad " + padding);
  return index;
}

// Fetches a page of results at a high offset, which takes several rounds of requests to the shards.
// Calls between(round) before each round except the first.
std::string late_page(
    SampleIndex& index, Verb verb, Words words,
    const std::function<void(int)>& between = [](int) {}) {
  std::string result = Paging{.kind = Paging::Kind::kLatePage}.encode();
  for (int round = 0; result[0] < ' '; ++round) {
    if (round > 0) between(round);
    const std::string paging = std::move(result);
    index.scope.paging = paging;
    result = index.ask_shards(verb, words);
    index.scope.paging = {};
  }
  return result;
}

constexpr std::pair<Verb, const char*> kLatePages[] = {
    {Verb::kSearch, "i * SORTBY n LIMIT 290 3"},
    {Verb::kAggregate, "i * LOAD * SORTBY 1 @n LIMIT 290 3"},
    {Verb::kAggregate, "i * LOAD 1 @pad FILTER @n>=0 LIMIT 290 3"}};

TEST(SearchPaging, LatePage_LoadsOnlyItsOwnDocuments) {
  SampleIndex index = padded_numbers(300);
  index.scope.bytes_max = 100'000;
  for (const auto& [verb, text] : kLatePages) {
    const Line line(text);
    const std::string alone = index.ask_whole(verb, line.words());
    EXPECT_THAT(alone, ::testing::StartsWith("[300 ")) << text;
    EXPECT_EQ(late_page(index, verb, line.words()), alone) << text;
    EXPECT_THAT(index.ask_shards(verb, line.words()), ::testing::HasSubstr("too large")) << text;
    EXPECT_EQ(plan_of(verb, line.words()).skipped_documents, 290U);
  }
}

TEST(SearchPaging, PageThatChangesInEachRound_IsThatOfTheLastRound) {
  SampleIndex index = padded_numbers(300);
  const Line line(kLatePages[0].second);
  int rounds = 0;
  const std::string page = late_page(index, Verb::kSearch, line.words(), [&](int round) {
    rounds = round;
    index.set("291new" + std::to_string(round), "n 290.5 fresh 1");
    if (round > 1) index.erase("291new" + std::to_string(round - 1));
  });
  EXPECT_EQ(page, index.ask_whole(Verb::kSearch, line.words()));
  EXPECT_EQ(rounds, 4);
}

TEST(SearchPaging, Cursor_KeepsItsRowsAndLoadsEachPageLate) {
  for (const auto ask : {&SampleIndex::ask_whole, &SampleIndex::ask_shards}) {
    SampleIndex index = trails();
    const auto in_step = [&](const char* text, const std::string& paging) {
      index.scope.paging = paging;
      return (index.*ask)(Verb::kAggregate, Line(text).words());
    };
    const char* const loading = "i * LOAD 1 @code SORTBY 2 @km DESC WITHCURSOR";
    const char* const grouping = "i * GROUPBY 1 @code REDUCE TOLIST 1 @km AS l WITHCURSOR";
    const std::string open = Paging{.kind = Paging::Kind::kOpenCursor}.encode();
    const CursorRows rows(in_step(loading, open), {});
    const CursorRows groups(in_step(grouping, open), {});
    index.set("a", "code new km 99");
    index.erase("d");

    std::size_t offset = 0;
    EXPECT_EQ(in_step(loading, rows.next_page(offset, 2)), "[4 [km 30] [code x km 4]]");
    EXPECT_LT(offset, rows.size());
    EXPECT_EQ(in_step(loading, rows.next_page(offset, 2)), "[4 [code new km 1.5]]");
    EXPECT_EQ(offset, rows.size());
    offset = 0;
    EXPECT_EQ(in_step(grouping, groups.next_page(offset, 1)), "[3 [code X l [1.5]]]");
  }
}

}  // namespace
}  // namespace holdfast::search
