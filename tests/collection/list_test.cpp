#include "collection/list.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <limits>
#include <string>
#include <vector>

#include "base/prng.hpp"
#include "pieces.hpp"
#include "random_text.hpp"

namespace holdfast::collection {
namespace {

using Strings = std::vector<std::string>;

Strings contents(const List& list) {
  Strings strings;
  list.visit(0, list.count(), Direction::kForward,
             [&](std::string_view value) { strings.emplace_back(value); });
  return strings;
}

List list_of(const Strings& strings) {
  List list;
  for (const std::string& value : strings) list.push_back(value);
  return list;
}

std::uint64_t erase_equal(Strings& model, const std::string& value, std::uint64_t count,
                          Direction direction) {
  std::uint64_t erased = 0;
  if (direction == Direction::kBackward) std::ranges::reverse(model);
  std::erase_if(model, [&](const std::string& one) {
    if (one != value || erased == count) return false;
    ++erased;
    return true;
  });
  if (direction == Direction::kBackward) std::ranges::reverse(model);
  return erased;
}

// Makes a random change to a list and to its model.
void change(List& list, Strings& model, bool grows, Prng& prng) {
  const auto begin = model.begin();
  const std::uint64_t index = prng.below(model.size() + 1);
  const auto at = begin + static_cast<std::ptrdiff_t>(index);
  const std::uint64_t few = prng.below(8);
  const std::string value = few < 3 ? std::to_string(few) : random_text(prng, 10'000);
  const std::uint64_t kind = prng.below(100);
  if (kind == 2) {
    const std::uint64_t most = prng.below(2) == 0 ? prng.below(5) : model.size();
    const auto direction = prng.below(2) == 0 ? Direction::kForward : Direction::kBackward;
    const std::string frequent = std::to_string(prng.below(3));
    EXPECT_EQ(list.erase_equal(frequent, most, direction),
              erase_equal(model, frequent, most, direction));
  } else if (kind < 2 && !model.empty()) {  // erases a range
    const std::uint64_t most = prng.below(10) == 0 ? model.size() : 40;
    const std::uint64_t end = std::min(index + prng.below(most + 1), model.size());
    Garbage garbage;
    list.erase(index, end, garbage);
    model.erase(at, begin + static_cast<std::ptrdiff_t>(end));
    while (!garbage.empty()) garbage.destroy_part(3);
  } else if (kind < 20 && index < model.size()) {
    list.set(index, value);
    *at = value;
  } else if (kind < (grows ? 35 : 80) && index < model.size()) {
    const std::uint64_t end = kind % 3;
    const std::uint64_t erased = end == 0 ? 0 : end == 1 ? model.size() - 1 : index;
    list.erase(erased);
    model.erase(begin + static_cast<std::ptrdiff_t>(erased));
  } else if (kind % 3 == 0) {
    list.push_front(value);
    model.insert(begin, value);
  } else if (kind % 3 == 1) {
    list.push_back(value);
    model.push_back(value);
  } else {
    list.insert(index, value);
    model.insert(at, value);
  }
}

TEST(List, RandomChanges_EqualThoseOfAVector) {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    List list;
    Strings model;
    for (int round = 0; round < 40; ++round) {
      for (int i = 0; i < 200; ++i) change(list, model, round % 10 < 7, prng);
      ASSERT_EQ(list.count(), model.size());
      ASSERT_EQ(contents(list), model);
      ASSERT_EQ(list.digest(), list_of(model).digest()) << "the digest depends on the history";
      if (model.empty()) continue;
      const std::uint64_t index = prng.below(model.size());
      EXPECT_EQ(list.at(index).view(), model[index]);
    }
  }
}

TEST(List, Clone_StaysAsItWasWhileTheListChanges) {
  Prng prng(1);
  List list;
  Strings model;
  for (int i = 0; i < 3000; ++i) change(list, model, true, prng);
  std::vector<std::pair<List, Strings>> clones;
  for (int i = 0; i < 50; ++i) {
    clones.emplace_back(list.clone(), model);
    for (int j = 0; j < 20; ++j) change(list, model, false, prng);
  }
  for (const auto& [clone, expected] : clones) ASSERT_EQ(contents(clone), expected);
  EXPECT_EQ(contents(list), model);
}

// The only leaf of such a list gets a parent, and loses it again.
TEST(List, QueueOfLongElements_KeepsItsSumsWhileItIsEmptied) {
  for (const std::uint64_t step : {1, 5}) {
    Strings model;
    for (int i = 0; i < 100; ++i) model.push_back(std::to_string(i) + std::string(600, 'x'));
    List list = list_of(model);
    for (Garbage garbage; !model.empty();) {
      list.erase(list.count() - step, list.count(), garbage);
      model.resize(model.size() - step);
      ASSERT_EQ(contents(list), model);
      ASSERT_EQ(list.weight(), list_of(model).weight());
      ASSERT_EQ(list.digest(), list_of(model).digest());
    }
  }
}

TEST(List, Visit_WorksInBothDirections) {
  Strings model;
  for (int i = 0; i < 5000; ++i) model.push_back(std::to_string(i) + std::string(200, 'x'));
  const List list = list_of(model);
  Strings found;
  const auto keep = [&](std::string_view value) { found.emplace_back(value); };
  list.visit(4000, 3000, Direction::kBackward, keep);
  std::ranges::reverse(found);
  EXPECT_EQ(found, Strings(model.begin() + 1001, model.begin() + 4001));
}

TEST(List, Find_ReturnsTheFirstEqualElementInItsDirection) {
  const List list = list_of({"a", "12", "b", "12", "012", "a"});
  EXPECT_EQ(list.find("12", 0, 6, Direction::kForward), 1u);
  EXPECT_EQ(list.find("12", 5, 6, Direction::kBackward), 3u);
  EXPECT_EQ(list.find("12", 4, 2, Direction::kForward), std::nullopt);
  EXPECT_EQ(list.find("\x0c", 0, 6, Direction::kForward), std::nullopt);
  EXPECT_EQ(list.find("a", 0, 0, Direction::kForward), std::nullopt);
}

TEST(List, Integers_ComeBackByteForByte) {
  Strings texts = {"", "-", "+1", "01", "-0", "1 ", "9223372036854775808", "-9223372036854775809"};
  for (int bits = 0; bits < 64; ++bits) {
    const auto number = std::numeric_limits<std::int64_t>::min() >> bits;
    for (const auto near : {number, number + 1, -(number + 1), -(number + 2)}) {
      texts.push_back(std::to_string(near));
    }
  }
  EXPECT_EQ(contents(list_of(texts)), texts);
}

TEST(List, Pieces_MakeAnEqualList) {
  Prng prng(5);
  List list;
  Strings model;
  for (int i = 0; i < 1000; ++i) change(list, model, true, prng);
  for (const std::size_t bytes : {1, 3000, 10'000'000}) {
    const std::vector<std::string> pieces = pieces_of(list, bytes);
    for (const std::string& piece : pieces) ASSERT_LT(piece.size(), bytes + 1000);
    const auto copy = built_from<List>(pieces);
    ASSERT_TRUE(copy);
    EXPECT_EQ(contents(*copy), model);
    EXPECT_EQ(copy->digest(), list.digest());
  }
}

TEST(List, MalformedPiece_IsRefused) {
  std::string piece;
  list_of({"one", "two"}).put_piece(0, 100, piece);
  for (std::size_t size = 1; size < piece.size(); ++size) {
    List list;
    const bool is_complete = size == 7;  // exactly the first element
    EXPECT_EQ(list.add_piece(piece.substr(0, size)), is_complete);
  }
}

TEST(List, Bytes_FollowTheMemoryThatIsInUse) {
  List list;
  for (int i = 0; i < 100'000; ++i) list.push_back("0123456789");
  EXPECT_GT(list.bytes(), 1'200'000u);
  EXPECT_LT(list.bytes(), 1'220'000u);
  for (int i = 0; i < 99'990; ++i) list.erase(0);
  EXPECT_LT(list.bytes(), 400u);
  list.set(3, std::string(1'000'000, 'x'));
  EXPECT_GT(list.bytes(), 1'000'000u);
  list.set(3, "");
  EXPECT_LT(list.bytes(), 400u);
}

}  // namespace
}  // namespace holdfast::collection
