#include "collection/set.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "base/prng.hpp"
#include "pieces.hpp"
#include "random_text.hpp"

namespace holdfast::collection {
namespace {

using Members = std::vector<std::string>;
using SetModel = std::set<std::string>;

Members members(const Set& set) {
  Members members;
  set.visit(0, set.count(), [&](std::string_view member) { members.emplace_back(member); });
  return members;
}

void expect_equal(const Set& set, const SetModel& model) {
  const Members found = members(set);
  ASSERT_EQ(found.size(), model.size());
  ASSERT_EQ(SetModel(found.begin(), found.end()), model);
  for (const std::string& member : model) ASSERT_TRUE(set.contains(member)) << member;
}

std::string random_member(std::uint64_t kinds, bool is_integer, Prng& prng) {
  if (!is_integer) return random_text(prng, kinds);
  const auto number = static_cast<std::int64_t>(prng.below(kinds) * 0x9e3779b97f4a7c15);
  return std::to_string(number >> prng.below(3) * 20);
}

TEST(Set, RandomChanges_EqualThoseOfASet) {
  for (const std::uint64_t kinds : {10, 150, 1000, 5000}) {
    SCOPED_TRACE(kinds);
    Prng prng(kinds);
    Set set;
    SetModel model;
    for (int round = 0; round < 40; ++round) {
      const Set before = set.clone();
      const SetModel model_before = model;
      for (int i = 0; i < 200; ++i) {
        const std::string member = random_member(kinds, round < 20, prng);
        if (prng.below(3) == 0) {
          EXPECT_EQ(set.erase(member), model.erase(member) == 1);
        } else {
          EXPECT_EQ(set.add(member), model.insert(member).second);
        }
      }
      expect_equal(set, model);
      expect_equal(before, model_before);
      const auto copy = built_from<Set>(pieces_of(set, 3000));
      ASSERT_TRUE(copy);
      EXPECT_EQ(members(*copy), members(set));
      EXPECT_EQ(copy->digest(), set.digest());
      EXPECT_EQ(copy->encoding(), set.encoding());
    }
  }
}

TEST(Set, Integers_AreSortedUntilSomethingElseIsAdded) {
  Set set;
  for (const char* member : {"70000", "3", "-1", "5000000000", "2"}) set.add(member);
  EXPECT_EQ(members(set), (Members{"-1", "2", "3", "70000", "5000000000"}));
  EXPECT_FALSE(set.contains("03"));
  EXPECT_FALSE(set.erase("4"));
  set.add("03");
  set.add("1");
  EXPECT_EQ(members(set), (Members{"-1", "2", "3", "70000", "5000000000", "03", "1"}));
}

TEST(Set, Integers_NeedTheirWidth) {
  Set set;
  for (int i = 0; i < 512; ++i) set.add(std::to_string(i));
  EXPECT_EQ(set.encoding(), Set::Encoding::kIntegers);
  EXPECT_LT(set.bytes(), 1024 * 5 / 4 + 64u);
  set.add("512");
  EXPECT_EQ(set.encoding(), Set::Encoding::kMany);
  EXPECT_EQ(set.count(), 513u);
}

TEST(Set, DamagedPieces_NeverMakeAnInvalidSet) {
  Prng prng(1);
  for (const std::uint64_t kinds : {20, 400, 100'000}) {
    Set set;
    for (int i = 0; i < 400; ++i) set.add(random_member(kinds, kinds > 1000, prng));
    build_from_damaged<Set>(pieces_of(set, 2000), 1000, prng, [&](const Set& built) {
      const Members found = members(built);
      expect_equal(built, SetModel(found.begin(), found.end()));
    });
  }
}

}  // namespace
}  // namespace holdfast::collection
