#include "kv/store/keyspace.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <limits>
#include <string>

#include "base/prng.hpp"
#include "kv/store/key_versions.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {
namespace {

const std::string kLong(Value::kSharedFrom, 'x');

std::string_view value_of(const Keyspace& keyspace, std::string_view key) {
  const Entry* entry = keyspace.find(key);
  return entry == nullptr ? "(none)" : entry->view();
}

TEST(Keyspace, KeyWithAnExpiry_IsGoneFromThenOnAndNotBefore) {
  Keyspace keyspace;
  keyspace.advance(1000, 0);
  keyspace.set("k", "v", 1500);
  keyspace.advance(1499, 0);
  EXPECT_EQ(value_of(keyspace, "k"), "v");
  keyspace.advance(1500, 0);
  EXPECT_EQ(value_of(keyspace, "k"), "(none)");
  EXPECT_FALSE(keyspace.erase("k"));
  EXPECT_FALSE(keyspace.set_expiry("k", 9000));
  EXPECT_EQ(keyspace.append("k", "new"), 3u) << "the expired value is gone";
  EXPECT_EQ(keyspace.find("k")->expires_ms(), 0u);
}

// The version of a missing key, which WATCH uses, depends on the last removal in its slot.
TEST(Keyspace, DifferentRemovals_GiveDifferentDigests) {
  Keyspace one, other;
  for (Keyspace* keyspace : {&one, &other}) {
    const char* key = keyspace == &one ? "a" : "b";
    keyspace->set(key, "v");
    keyspace->erase(key);
    keyspace->set("k", "v");
  }
  ASSERT_EQ(one.revision(), other.revision());
  ASSERT_NE(version_of(one, "a"), version_of(other, "a"));
  EXPECT_NE(one.digest(), other.digest());
}

// Catches digests that are sums of numbers which two keys or slots can swap. REVISION, WATCH and
// the expiry depend on which key has which number.
TEST(Keyspace, SameNumbersAtOtherKeys_GiveOtherDigests) {
  const auto digest_after_sets = [](const char* first, const char* second, std::uint64_t a_ms,
                                    std::uint64_t b_ms) {
    Keyspace keyspace;
    for (const char* key : {first, second}) keyspace.set(key, "v", *key == 'a' ? a_ms : b_ms);
    return keyspace.digest();
  };
  EXPECT_NE(digest_after_sets("a", "b", 0, 0), digest_after_sets("b", "a", 0, 0));
  EXPECT_NE(digest_after_sets("a", "b", 5, 6), digest_after_sets("a", "b", 6, 5));

  const auto digest_after_removals = [](const std::vector<std::uint16_t>& slots) {
    std::vector<std::string> keys(3);  // one in each of the slots 0 to 2
    for (int i = 0; std::ranges::count(keys, "") > 0; ++i) {
      if (const auto slot = key_slot(std::to_string(i)); slot < 3) keys[slot] = std::to_string(i);
    }
    Keyspace keyspace;
    for (const std::string& key : keys) keyspace.set(key, "v");
    for (const std::uint16_t slot : slots) keyspace.erase(keys[slot]);
    return keyspace.digest();
  };
  EXPECT_NE(digest_after_removals({0, 2, 1}), digest_after_removals({1, 0, 2}));
}

TEST(Keyspace, ExpiredKeys_AreRemovedEarliestFirstUpToTheCount) {
  Keyspace keyspace;
  for (int i = 0; i < 10; ++i) keyspace.set("k" + std::to_string(i), "v", 100 + i);
  keyspace.set("stays", "v");
  EXPECT_EQ(keyspace.next_expiry_ms(), 100u);
  keyspace.advance(105, 4);
  EXPECT_EQ(keyspace.size(), 7u);
  EXPECT_EQ(keyspace.next_expiry_ms(), 104u);
  keyspace.advance(1000, 100);
  EXPECT_EQ(keyspace.size(), 1u);
  EXPECT_EQ(keyspace.expiring(), 0u);
  EXPECT_EQ(keyspace.next_expiry_ms(), std::nullopt);
  EXPECT_EQ(keyspace.bytes(), kPairBytes + 6);
  EXPECT_EQ(keyspace.key_bytes(), 5u);
}

TEST(Keyspace, ExpiredKeys_AreCountedOnceHoweverTheyAreRemoved) {
  Keyspace keyspace;
  for (const char* key : {"a", "b", "c", "erased"}) keyspace.set(key, "v", 100);
  keyspace.set("stays", "v");
  keyspace.erase("erased");
  keyspace.advance(100, 1);
  EXPECT_EQ(keyspace.expired(), 1u);
  keyspace.set("a", "new");
  keyspace.set("b", "new");
  keyspace.set("c", "new");
  keyspace.erase("c");
  keyspace.advance(1000, 100);
  EXPECT_EQ(keyspace.expired(), 3u);
}

TEST(Keyspace, MeanExpiry_FollowsEveryChange) {
  Keyspace keyspace;
  EXPECT_EQ(keyspace.mean_expiry_ms(), 0u);
  constexpr std::uint64_t kLatest = std::numeric_limits<std::int64_t>::max();
  for (const char* key : {"a", "b", "c"}) keyspace.set(key, "v", kLatest);
  EXPECT_EQ(keyspace.mean_expiry_ms(), kLatest) << "the sum needs more than 64 bits";
  keyspace.set("a", "v", 1000);
  keyspace.set_expiry("b", 2000);
  keyspace.append("b", "w");
  keyspace.set("c", "v");
  EXPECT_EQ(keyspace.mean_expiry_ms(), 1500u);
  keyspace.advance(1000, 10);
  EXPECT_EQ(keyspace.mean_expiry_ms(), 2000u);
  keyspace.clear();
  EXPECT_EQ(keyspace.mean_expiry_ms(), 0u);
}

TEST(Keyspace, AppendAndEdit_KeepTheExpiry_SetDoesNot) {
  Keyspace keyspace;
  keyspace.set("k", "v", 500);
  keyspace.append("k", kLong);
  keyspace.edit("k", 5000)[0] = 'w';
  EXPECT_EQ(keyspace.find("k")->expires_ms(), 500u);
  EXPECT_EQ(value_of(keyspace, "k"), "w" + kLong + std::string(5000 - 1 - kLong.size(), '\0'));
  keyspace.set("k", "v");
  EXPECT_EQ(keyspace.next_expiry_ms(), std::nullopt);
}

TEST(Keyspace, Edit_ExtendsWithZerosAndNeverShrinks) {
  Keyspace keyspace;
  keyspace.edit("k", 3)[1] = 'b';
  EXPECT_EQ(value_of(keyspace, "k"), std::string("\0b\0", 3));
  EXPECT_EQ(keyspace.edit("k", 1).size(), 3u);
  EXPECT_EQ(keyspace.edit("k", kLong.size()).size(), kLong.size());
  EXPECT_EQ(keyspace.bytes(), kPairBytes + 1 + kLong.size());
  const Value held = keyspace.find("k")->value();
  keyspace.edit("k", 1)[1] = 'c';
  EXPECT_EQ(held.view()[1], 'b') << "the earlier copy must not change";
  EXPECT_EQ(keyspace.find("k")->view()[1], 'c');
}

// Compares with a std::string. Values change between short and long, while copies of them exist.
TEST(Keyspace, RandomChanges_MatchStdString) {
  Prng prng(7);
  Keyspace keyspace;
  keyspace.set("key", "");
  std::string expected;
  std::vector<std::pair<Value, std::string>> held;
  for (int i = 0; i < 20'000; ++i) {
    const std::string text(prng.below(4) == 0 ? prng.below(6000) : prng.below(50),
                           static_cast<char>('a' + prng.below(26)));
    switch (prng.below(4)) {
      case 0:
        keyspace.set("key", text);
        expected = text;
        break;
      case 1:
        keyspace.append("key", text);
        expected += text;
        break;
      case 2: {
        const auto bytes = keyspace.edit("key", text.size());
        if (expected.size() < text.size()) expected.resize(text.size());
        if (!bytes.empty()) bytes.back() = expected.back() = '!';
        break;
      }
      default:
        if (const Entry* entry = keyspace.find("key"); entry != nullptr && held.size() < 300) {
          held.emplace_back(entry->value(), expected);
        }
    }
    if (expected.size() > 20'000) {
      keyspace.erase("key");
      keyspace.append("key", {});
      expected.clear();
    }
    ASSERT_EQ(value_of(keyspace, "key"), expected) << i;
    ASSERT_EQ(keyspace.bytes(), kPairBytes + 3 + expected.size()) << i;
  }
  for (const auto& [value, then] : held) ASSERT_EQ(value.view(), then);
}

TEST(Keyspace, EveryChange_GetsANewRevision) {
  Keyspace keyspace;
  keyspace.set("a", "1");
  keyspace.set("b", "1");
  EXPECT_EQ(keyspace.find("a")->revision(), 1u);
  EXPECT_EQ(keyspace.find("b")->revision(), 2u);
  keyspace.set_expiry("a", 100);
  EXPECT_EQ(keyspace.find("a")->revision(), 3u);
  keyspace.erase("b");
  keyspace.set("b", "1");
  EXPECT_EQ(keyspace.find("b")->revision(), 5u);
}

TEST(Keyspace, Version_NeverRepeatsAfterAChange) {
  Keyspace keyspace;
  std::vector<std::uint64_t> seen = {version_of(keyspace, "k")};
  const auto expect_new = [&](const char* what) {
    for (const std::uint64_t version : seen) EXPECT_NE(version_of(keyspace, "k"), version) << what;
    seen.push_back(version_of(keyspace, "k"));
  };
  keyspace.set("k", "v", 100);
  expect_new("after SET");
  keyspace.advance(100, 0);
  expect_new("after its expiry");
  keyspace.advance(100, 1);
  EXPECT_EQ(version_of(keyspace, "k"), seen.back()) << "freeing an expired key is not a change";
  keyspace.set("k", "v");
  expect_new("after another SET");
  keyspace.erase("k");
  expect_new("after DEL");
  keyspace.set("k", "v");
  keyspace.clear();
  expect_new("after FLUSHALL");
  keyspace.set("other", "v");
  EXPECT_EQ(version_of(keyspace, "k"), seen.back());
}

// Catches a log entry with thousands of FLUSHALLs that keeps a megabyte for each.
TEST(Keyspace, FewKeys_AreFreedByClear) {
  Keyspace keys;
  keys.set("k", "v");
  keys.clear();
  EXPECT_TRUE(keys.stored().take_dropped().empty());
  for (std::size_t i = 0; i < kSlotCount; ++i) keys.set(std::to_string(i), "v", 1000);
  keys.clear();
  EXPECT_EQ(keys.stored().take_dropped().size(), 1u) << "many keys are not destroyed at once";
  EXPECT_EQ(keys.size(), 0u);
  EXPECT_FALSE(keys.next_expiry_ms());
}

// Catches deadlines that are destroyed on the node's thread because the snapshot took only the
// tables.
TEST(Keyspace, DeadlinesClearedDuringASnapshot_CanBeFreedLater) {
  Keyspace keys;
  for (int i = 0; i < 100; ++i) keys.set(std::to_string(i), "v", 1000);
  keys.stored().begin_snapshot();
  keys.clear();
  EXPECT_FALSE(keys.next_expiry_ms());
  const auto dropped = keys.stored().take_dropped();
  ASSERT_EQ(dropped.size(), 1u);
  EXPECT_EQ(dropped[0].keys->deadlines().size(), 100u);
  EXPECT_TRUE(dropped[0].keys->slots().empty()) << "the snapshot has taken them";
}

TEST(Keyspace, SoManySnapshotsAbandonedThatTheirNumbersRepeat_NextOneHasAllKeys) {
  for (const int abandoned : {UINT16_MAX - 1, UINT16_MAX + 0, UINT16_MAX + 1}) {
    Keyspace keys;
    keys.set("the key", "v");
    for (int i = 0; i <= abandoned; ++i) keys.stored().begin_snapshot();
    std::string chunk;
    ColdFiles files;
    keys.stored().put_snapshot(1000, chunk, files);
    EXPECT_TRUE(chunk.contains("the key")) << abandoned;
  }
}

TEST(EntryLayout, KeyOfAnyLength_IsKeptApartFromItsValue) {
  for (const std::size_t size : {0u, 254u, 255u, 256u, 65'536u, 200'000u}) {
    const std::string key(size, 'k');
    const EntryHandle entry(key, std::string_view("value"));
    entry.append(" and more");
    EXPECT_TRUE(entry.clone()->key() == key) << size;
    EXPECT_EQ(entry.clone()->view(), "value and more");
  }
}

}  // namespace
}  // namespace holdfast::kv
