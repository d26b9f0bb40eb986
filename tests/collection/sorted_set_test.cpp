#include "collection/sorted_set.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "base/prng.hpp"
#include "pieces.hpp"
#include "random_text.hpp"

namespace holdfast::collection {
namespace {

using ScoredMembers = std::vector<std::pair<double, std::string>>;

ScoredMembers members(const SortedSet& set) {
  ScoredMembers members;
  set.visit(0, set.count(), Direction::kForward, [&](const SortedSet::Member& member) {
    members.emplace_back(member.score, member.name.view());
  });
  return members;
}

struct SortedModel {
  std::map<std::string, double> scores;

  ScoredMembers sorted() const {
    ScoredMembers members;
    for (const auto& [name, score] : scores) members.emplace_back(score, name);
    std::ranges::sort(members);
    return members;
  }
};

// Makes a random change to a set and to its model.
void change(SortedSet& set, SortedModel& model, std::uint64_t kinds, Prng& prng) {
  const std::string name = random_text(prng, kinds);
  const double score = static_cast<double>(prng.below(200)) / 4 - 25;
  const bool exists = model.scores.contains(name);
  const std::uint64_t kind = prng.below(1000);
  if (kind < 3) {
    const ScoredMembers sorted = model.sorted();
    const std::uint64_t begin = prng.below(sorted.size() + 1);
    const std::uint64_t end = begin + prng.below(sorted.size() - begin + 1);
    Garbage garbage;
    set.erase(begin, end, garbage);
    for (std::uint64_t i = begin; i < end; ++i) model.scores.erase(sorted[i].second);
  } else if (kind < 300) {
    EXPECT_EQ(set.erase(name), exists);
    model.scores.erase(name);
  } else {
    EXPECT_EQ(set.set(name, score), !exists);
    model.scores[name] = score;
  }
}

void expect_equal(const SortedSet& set, const ScoredMembers& sorted) {
  ASSERT_EQ(set.count(), sorted.size());
  ASSERT_EQ(members(set), sorted);
  for (std::size_t i = 0; i < sorted.size(); ++i) {
    ASSERT_EQ(set.score(sorted[i].second), sorted[i].first);
    ASSERT_EQ(set.rank(sorted[i].second), i);
  }
  EXPECT_EQ(set.score("no such member"), std::nullopt);
}

TEST(SortedSet, RandomChanges_EqualThoseOfAModel) {
  for (const std::uint64_t kinds : {10, 150, 400, 5000}) {
    SCOPED_TRACE(kinds);
    Prng prng(kinds);
    SortedSet set;
    SortedModel model;
    for (int round = 0; round < 30; ++round) {
      const SortedSet before = set.clone();
      const ScoredMembers before_sorted = model.sorted();
      for (int i = 0; i < 300; ++i) change(set, model, kinds, prng);
      const ScoredMembers sorted = model.sorted();
      expect_equal(set, sorted);
      expect_equal(before, before_sorted);
      const auto copy = built_from<SortedSet>(pieces_of(set, 3000));
      ASSERT_TRUE(copy);
      expect_equal(*copy, sorted);
      EXPECT_EQ(copy->digest(), set.digest());
    }
  }
}

TEST(SortedSet, Counts_SplitTheMembersByScore) {
  SortedSet set;
  const double infinite = std::numeric_limits<double>::infinity();
  const std::vector<double> scores = {-infinite, -1.5, -1, -0.0, 0, 1e-300, 1, 1, 2, infinite};
  for (std::size_t i = 0; i < scores.size(); ++i) set.set(std::to_string(i), scores[i]);
  for (const double score : scores) {
    const auto below = [&](double other) { return other < score; };
    const auto up_to = [&](double other) { return other <= score; };
    EXPECT_EQ(set.count_below(score), std::ranges::count_if(scores, below)) << score;
    EXPECT_EQ(set.count_up_to(score), std::ranges::count_if(scores, up_to)) << score;
  }
  EXPECT_FALSE(std::signbit(*set.score("3")));
}

TEST(SortedSet, Counts_SplitTheMembersByName) {
  SortedSet set;
  for (const char* name : {"a", "b", "ba", "c"}) set.set(name, 7);
  EXPECT_EQ(set.count_below("b"), 1u);
  EXPECT_EQ(set.count_up_to("b"), 2u);
  EXPECT_EQ(set.count_below("bb"), 3u);
  EXPECT_EQ(set.count_up_to("z"), 4u);
}

// Catches an index that still contains members which a range deletion has erased.
TEST(SortedSet, ErasedRange_IsGoneAtOnceAndFromTheIndexLater) {
  SortedSet set;
  for (int i = 0; i < 5000; ++i) set.set(std::to_string(i), i);
  Garbage garbage;
  set.erase(1000, 4000, garbage);
  EXPECT_EQ(set.count(), 2000u);
  EXPECT_EQ(set.score("1000"), std::nullopt);
  EXPECT_TRUE(set.set("2000", 1));
  EXPECT_EQ(set.rank("2000"), 2u);
  std::set<std::string> found;
  const auto keep = [&](const SortedSet::Member& member) { found.emplace(member.name.view()); };
  for (std::uint64_t position = 0; (position = set.scan(position, 100, keep)) != 0;) {
  }
  EXPECT_EQ(found.size(), 2001u);

  const std::uint64_t bytes = set.bytes();
  EXPECT_TRUE(set.is_worth_sweeping());
  int calls = 1;
  while (set.sweep(100)) ++calls;
  EXPECT_FALSE(set.is_worth_sweeping());
  EXPECT_GT(calls, 30);
  EXPECT_LT(calls, 60);
  EXPECT_LT(set.bytes(), bytes * 2 / 3);
  EXPECT_EQ(set.score("999"), 999);
  EXPECT_EQ(set.score("1000"), std::nullopt);
}

TEST(SortedSet, Scan_ReturnsMembersWhoseScoresChange) {
  SortedSet set;
  for (int i = 0; i < 2000; ++i) set.set(std::to_string(i), i);
  Prng prng(1);
  std::set<std::string> found;
  std::uint64_t position = 0;
  do {
    position = set.scan(
        position, 10, [&](const SortedSet::Member& member) { found.emplace(member.name.view()); });
    for (int i = 0; i < 50; ++i) {
      set.set(std::to_string(prng.below(2000)), static_cast<double>(prng.below(2000)));
    }
  } while (position != 0);
  EXPECT_EQ(found.size(), 2000u);
}

// Finds data races when it is built with ThreadSanitizer.
TEST(SortedSet, Clone_IsReadAndDestroyedOnAnotherThread) {
  SortedSet set;
  const std::string suffix(100, 'x');  // the names are so long that trees share them
  for (int i = 0; i < 1000; ++i) set.set(std::to_string(i) + suffix, i);
  std::vector<std::thread> readers;
  for (int round = 0; round < 5; ++round) {
    readers.emplace_back(
        [clone = set.clone(), expected = members(set)] { EXPECT_EQ(members(clone), expected); });
    for (int i = 0; i < 1000; i += 7) set.set(std::to_string(i) + suffix, round);
  }
  for (std::thread& reader : readers) reader.join();
}

TEST(SortedSet, DamagedPieces_NeverMakeAnInvalidSet) {
  Prng prng(1);
  for (const std::uint64_t kinds : {20, 400}) {
    SortedSet set;
    SortedModel model;
    for (int i = 0; i < 1000; ++i) change(set, model, kinds, prng);
    build_from_damaged<SortedSet>(pieces_of(set, 2000), 1000, prng, [&](const SortedSet& built) {
      const ScoredMembers found = members(built);
      EXPECT_TRUE(std::ranges::is_sorted(found));
      expect_equal(built, found);
    });
  }
}

TEST(SortedSetCompaction, MovesLongNamesInBothTreesUnlessACloneSharesThem) {
  const auto name = [](int number) { return std::string(100, 'n') + std::to_string(number); };
  const auto address_in_index = [&](const SortedSet& set) {
    const char* address = nullptr;
    set.scan(0, set.count(), [&](const SortedSet::Member& member) {
      if (member.score == 0) address = member.name.view().data();
    });
    return static_cast<const void*>(address);
  };
  const Compaction::IsSparse all = [](const void*) { return true; };
  const auto compact = [&](SortedSet& set) {
    Compaction compaction(all, UINT64_MAX);
    set.compact(compaction);
  };
  SortedSet set;
  for (int i = 0; i < 2000; ++i) set.set(name(i), i);
  const auto before = std::pair(set.digest(), set.bytes());
  const void* first = address_in_index(set);
  {
    const SortedSet clone = set.clone();
    compact(set);
    EXPECT_EQ(address_in_index(set), first);
  }
  compact(set);
  EXPECT_NE(address_in_index(set), first);
  EXPECT_EQ(address_in_index(set), static_cast<const void*>(set.at(0).name.view().data()));
  EXPECT_EQ(std::pair(set.digest(), set.bytes()), before);
  for (int i = 0; i < 2000; ++i) EXPECT_EQ(set.score(name(i)), i);
}

}  // namespace
}  // namespace holdfast::collection
