#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/prng.hpp"
#include "kv/machine.hpp"
#include "kv/snapshots.hpp"
#include "kv/store/key_scan.hpp"
#include "kv/store/keyspace.hpp"

// Tests of a slot with so many keys that it is divided into parts.

namespace holdfast::kv {
namespace {

const std::uint16_t kSlot = key_slot("t");

std::string tagged(std::uint64_t n) {
  return "{t}" + std::to_string(n);
}

// A keyspace and its expected contents, which grow and shrink by thousands of keys.
class Changing {
 public:
  explicit Changing(std::uint64_t seed) : prng_(seed) {}

  void change() {
    if (prng_.below(5'000) == 0) grows_ = !grows_;
    const std::string key = tagged(prng_.below(8'000));
    const bool adds = prng_.below(4) != 0 ? grows_ : !grows_;
    if (!adds) {
      EXPECT_EQ(keyspace_.erase(key), expected_.erase(key) == 1);
      gone_.insert(key);
    } else if (prng_.below(5) == 0) {
      keyspace_.append(key, "x");
      expected_[key] += "x";
    } else {
      expected_[key] = std::to_string(prng_.below(100));
      keyspace_.set(key, expected_[key]);
    }
  }
  void check() const {
    ASSERT_EQ(keyspace_.size_of_slot(kSlot), expected_.size());
    std::map<std::string, std::string> found;
    for_each_in_slot(keyspace_, kSlot, [&](const Entry& entry) {
      EXPECT_TRUE(found.emplace(entry.key(), entry.view()).second);
      EXPECT_EQ(keyspace_.find(entry.key()), &entry);
    });
    EXPECT_EQ(found, expected_);
    std::set<std::string_view> counted;
    for (std::size_t i = 0; i < expected_.size(); ++i)
      counted.insert(nth_of_slot(keyspace_, kSlot, i)->key());
    EXPECT_EQ(counted.size(), expected_.size());
  }
  // Scans the slot from its beginning to its end while keys change.
  void scan() {
    const auto before = expected_;
    gone_.clear();
    std::multiset<std::string> found;
    const std::size_t count = prng_.between(1, 300);
    for (std::optional<std::uint64_t> position = 0; position;) {
      std::vector<PositionedKey> page;
      position = add_keys(keyspace_, kSlot, *position, count, page).next;
      EXPECT_TRUE(std::ranges::is_sorted(page));
      for (const PositionedKey& key : page) {
        EXPECT_TRUE(expected_.contains(std::string(key.key)));
        found.emplace(key.key);
      }
      for (auto changes = prng_.below(100); changes > 0; --changes) change();
    }
    for (const auto& [key, value] : before) {
      EXPECT_TRUE(gone_.contains(key) || found.count(key) == 1) << key;
    }
  }

 private:
  Prng prng_;
  Keyspace keyspace_;
  std::map<std::string, std::string> expected_;
  std::set<std::string> gone_;  // since the last scan began
  bool grows_ = true;
};

TEST(LargeSlot, RandomChanges_MatchStdMapAndScansMissNothing) {
  for (std::uint64_t seed = 0; seed < 3; ++seed) {
    Changing changing(seed);
    for (int round = 0; round < 30; ++round) {
      for (int i = 0; i < 2'000; ++i) changing.change();
      changing.check();
      changing.scan();
    }
  }
}

TEST(LargeSlot, AfterItsKeysAreErased_HasOnePartAgain) {
  SlotTable slot;
  const auto position = [](std::uint64_t n) { return position_of(tagged(n)); };
  const auto is_in_parts = [&] { return slot.next_part(0).has_value(); };
  for (int round = 0; round < 2; ++round) {
    for (std::uint64_t n = 0; n < 5'000; ++n) slot.insert(position(n), EntryHandle(tagged(n), "v"));
    EXPECT_TRUE(is_in_parts());
    for (std::uint64_t n = 0; n < 5'000; ++n) {
      slot.erase(position(n), slot.find(position(n), tagged(n)));
    }
    EXPECT_FALSE(is_in_parts());
    EXPECT_TRUE(slot.empty());
  }
}

// Catches a single table for all keys of the slot: it would move them all when it grows.
TEST(LargeSlot, HasNoLargeTable) {
  SlotTable slot;
  for (std::uint64_t n = 0; n < 50'000; ++n) {
    slot.insert(position_of(tagged(n)), EntryHandle(tagged(n), "v"));
  }
  std::size_t size = 0;
  for (std::optional<std::uint64_t> position = 0; position; position = slot.next_part(*position)) {
    const Table& part = slot.part_of(*position);
    EXPECT_LE(part.size(), SlotTable::kPartMax);
    EXPECT_GE(part.size(), SlotTable::kPartMax / 2);
    size += part.size();
  }
  EXPECT_EQ(size, 50'000u);
}

// Finds the keys by the definition of keys_from(): the first `count` keys that have not expired, in
// the order of their hash positions, and those that share the hash position of the last one.
std::vector<PositionedKey> first_unexpired(const Keyspace& keyspace, std::uint64_t position,
                                           std::size_t count) {
  std::vector<PositionedKey> keys;
  for_each_in_slot(keyspace, kSlot, [&](const Entry& entry) {
    const PositionedKey key{position_of(entry.key()), entry.key()};
    if (key.position >= position) keys.push_back(key);
  });
  std::ranges::sort(keys);
  if (keys.size() <= count) return keys;
  const std::uint64_t end = count == 0 ? 0 : keys[count - 1].position;
  std::erase_if(keys, [&](const PositionedKey& key) { return count == 0 || key.position > end; });
  return keys;
}

TEST(LargeSlot, FirstUnexpiredKeys_AreFoundAmongExpiredOnes) {
  Prng prng(1);
  Keyspace keyspace;
  for (std::uint64_t n = 0; n < 20'000; ++n) {
    keyspace.set(tagged(n), "v", prng.below(100) < 97 ? 1'000 : 0);
  }
  keyspace.advance(2'000, 0);
  for (int i = 0; i < 200; ++i) {
    const std::uint64_t position = prng.below(std::uint64_t{1} << kHashPositionBits);
    const std::size_t count = prng.below(i % 2 == 0 ? 20 : 1'000);
    EXPECT_EQ(keys_from(keyspace, kSlot, position, count),
              first_unexpired(keyspace, position, count));
  }
}

TEST(LargeSlot, UnexpiredKeyAmongFiftyThousandExpired_IsFound) {
  Keyspace keyspace;
  for (std::uint64_t n = 0; n < 50'000; ++n) keyspace.set(tagged(n), "v", 1'000);
  keyspace.set("{t}alive", "v");
  keyspace.advance(2'000, 0);
  for (const std::size_t count : {1u, 16u, 100'000u}) {
    const auto keys = keys_from(keyspace, kSlot, 0, count);
    ASSERT_EQ(keys.size(), 1u) << count;
    EXPECT_EQ(keys[0].key, "{t}alive");
  }
}

// The two states have the same keys but different histories, so their slots are divided
// differently.
TEST(LargeSlot, Replies_DoNotDependOnItsHistory) {
  Machine one;
  std::vector<Words> commands;
  for (std::uint64_t n = 0; n < 9'000; ++n) commands.push_back({"SET", tagged(n), "v"});
  for (std::uint64_t n = 0; n < 9'000; ++n) {
    if (n % 3 != 0) commands.push_back({"DEL", tagged(n)});
  }
  one.run_all(commands);
  auto other = state_from(snapshot_of(one.state()));
  ASSERT_TRUE(other);
  EXPECT_EQ(other->digest(), one.state().digest());
  const auto expect_same = [&](const Words& words, const ReadContext& context = {}) {
    const Reply reply = one.read(words, context);
    EXPECT_EQ(reply, other->read(views(words), context)) << testing::PrintToString(words);
    return reply;
  };
  for (std::string cursor = "0", count = "7"; cursor != "end";) {
    const Reply page = expect_same({"SCAN", cursor, "COUNT", count});
    const Reply& next = std::get<Reply::Array>(page.value).at(0);
    cursor = std::get<Reply::Bulk>(next.value).bytes.view();
    if (cursor == "0") cursor = "end";
  }
  for (std::uint64_t i = 0; i < 200; ++i)
    expect_same({"RANDOMKEY"}, {.seed = i, .is_replicated = true});
  expect_same({"CLUSTER", "GETKEYSINSLOT", std::to_string(kSlot), "2000"});
  expect_same({"KEYS", "*"});
}

}  // namespace
}  // namespace holdfast::kv
