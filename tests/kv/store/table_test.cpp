#include "kv/store/table.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>

#include "base/prng.hpp"

namespace holdfast::kv {
namespace {

std::set<std::string> keys_in(const Table& table) {
  std::set<std::string> keys;
  for_each_entry(table, [&](const Entry& entry) { EXPECT_TRUE(keys.emplace(entry.key()).second); });
  return keys;
}

// Some runs allow only a few hash values, so that keys collide and probing wraps around the table.
TEST(Table, RandomInsertionsAndErasures_HasTheKeysOfASet) {
  for (const std::uint64_t positions : {1U, 7U, 1U << 20}) {
    Prng prng(positions);
    Table table;
    std::set<std::string> expected;
    for (int step = 0; step < 4000; ++step) {
      const std::string key = std::to_string(prng.below(300));
      const std::uint64_t position = position_of(key) % positions;
      table.prefetch_bucket(position);
      table.prefetch_entry(position);
      const auto at = table.find(position, key);
      ASSERT_EQ(at != Table::end(), expected.contains(key)) << positions << " " << step;
      if (expected.insert(key).second) {
        EXPECT_EQ((*table.insert(position, EntryHandle(key, "v")))->key(), key);
      } else {
        table.erase(at);
        expected.erase(key);
      }
    }
    EXPECT_EQ(table.size(), expected.size());
    EXPECT_EQ(keys_in(table), expected);
  }
}

TEST(Table, FilledToItsCapacity_MovesNoHandle) {
  Table table;
  table.reserve(100);
  const std::size_t capacity = table.capacity();
  const EntryHandle* first = &*table.insert(position_of("first"), EntryHandle("first", "v"));
  while (table.size() < capacity) {
    const std::string key = std::to_string(table.size());
    table.insert(position_of(key), EntryHandle(key, "v"));
  }
  EXPECT_EQ(&*table.find(position_of("first"), "first"), first);
  EXPECT_EQ(table.capacity(), capacity);
}

// An Entry's memory layout depends on the lengths of its key and value. The test uses lengths on
// both sides of each boundary: between size classes, and between short and long strings.
TEST(Entry, RandomChangesOfValueAndExpiry_KeepEverythingElse) {
  Prng prng(1);
  for (const std::size_t key_bytes : {0U, 3U, 16U, 254U, 255U}) {
    const std::string key(key_bytes, 'k');
    const EntryHandle entry(key, "");
    entry->set_revision(Entry::kRevisionMax);
    entry->done_snapshot = UINT16_MAX;
    std::string value;
    std::uint64_t expires_ms = 0;
    for (int step = 0; step < 1000; ++step) {
      const std::size_t size = (prng.below(4) == 0 ? Value::kSharedFrom - 20 : 0) + prng.below(40);
      const std::string bytes(size, static_cast<char>('a' + step % 26));
      const std::uint64_t other_ms = prng.below(2) * prng.next();
      if (const std::uint64_t change = prng.below(4); change == 0) {
        entry.assign(value = bytes, expires_ms = other_ms);
      } else if (change == 1) {
        entry.set_expiry(expires_ms = other_ms);
      } else if (change == 2) {
        entry.append(bytes);
        value += bytes;
      } else {
        value.resize(std::max(value.size(), size));
        EXPECT_EQ(entry.edit(size).size(), value.size());
      }
      const EntryHandle copy = entry.clone();
      ASSERT_TRUE(copy->key() == key && copy->view() == value) << key_bytes << " " << step;
      ASSERT_EQ(copy->expires_ms(), expires_ms);
      ASSERT_EQ(copy->revision(), Entry::kRevisionMax);
      ASSERT_TRUE(copy->done_snapshot == UINT16_MAX);
    }
  }
}

}  // namespace
}  // namespace holdfast::kv
