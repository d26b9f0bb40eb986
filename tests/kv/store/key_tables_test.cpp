#include "kv/store/key_tables.hpp"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "kv/store/key_revisions.hpp"

namespace holdfast::kv {
namespace {

EntryHandle entry_with(std::string_view key, std::uint64_t revision, std::uint64_t expires_ms = 0) {
  EntryHandle entry(key, std::string_view("value"), expires_ms);
  entry->set_revision(revision);
  return entry;
}

TEST(KeyTables, EntryIsErased_TotalsDeadlinesAndDigestAreAsBefore) {
  KeyTables tables;
  tables.insert(tables.locate("stays"), entry_with("stays", 1));
  const KeyTables::Totals before = tables.totals();
  const std::uint64_t digest = tables.digest();

  tables.insert(tables.locate("goes"), entry_with("goes", 2, 1000));
  EXPECT_EQ(tables.totals().key_bytes, 9U);
  EXPECT_EQ(tables.deadlines().next_key(), "goes");
  EXPECT_NE(tables.digest(), digest);

  collection::Garbage garbage;
  tables.erase(tables.locate("goes"), garbage);
  EXPECT_EQ(tables.totals().size, 1U);
  EXPECT_EQ(tables.totals().weight, before.weight);
  EXPECT_EQ(tables.totals().overhead, before.overhead);
  EXPECT_EQ(tables.deadlines().size(), 0U);
  EXPECT_EQ(tables.digest(), digest);
}

TEST(KeyTables, KeyIsRestoredTwice_CountsOnceAndAsIfInserted) {
  KeyTables inserted;
  inserted.insert(inserted.locate("k"), entry_with("k", 1));
  KeyTables restored;
  EXPECT_TRUE(restored.restore(key_slot("k"), entry_with("k", 1), kRules));
  EXPECT_FALSE(restored.restore(key_slot("k"), entry_with("k", 2), kRules));
  EXPECT_EQ(restored.totals().size, 1U);
  EXPECT_EQ(restored.digest(), inserted.digest());
}

TEST(KeyTables, CopiesOfManySlots_AreFoundWithoutTheOriginals) {
  KeyTables original;
  std::vector<const Entry*> entries;
  for (std::size_t i = 1; i <= 2 * SlotTable::kPartMax; ++i) {
    const std::string key = std::to_string(i);
    entries.push_back(&*original.insert(original.locate(key), entry_with(key, i)));
  }
  entries.push_back(entries.front());  // a command may name a key twice
  const KeyTables copies = KeyTables::of_copies(entries);
  original = {};
  for (std::size_t i = 1; i <= 2 * SlotTable::kPartMax; ++i) {
    const std::string key = std::to_string(i);
    const Entry* entry = copies.find(key_slot(key), key);
    ASSERT_NE(entry, nullptr) << key;
    EXPECT_EQ(entry->revision(), i);
  }
  EXPECT_EQ(copies.find(key_slot("other"), "other"), nullptr);
}

TEST(SlotDigests, EntryChangesInAnUnmarkedSlot_IsNotReadUntilMarked) {
  std::vector<Slot> slots(2);
  const auto at = slots[1].entries.insert(0, entry_with("k", 1));
  SlotDigests digests;
  digests.mark_changed(1);
  const std::uint64_t before = digest_of(**at);
  EXPECT_EQ(digests.sum(slots), before);
  at->assign("other");
  EXPECT_EQ(digests.sum(slots), before);
  digests.mark_changed(1);
  EXPECT_EQ(digests.sum(slots), digest_of(**at));
}

TEST(KeyRevisions, RemovalIsTakenBack_DigestIsAsBefore) {
  KeyRevisions revisions;
  const std::uint64_t before = revisions.digest_with(7);
  revisions.set_last_removal(5, revisions.next());
  EXPECT_EQ(revisions.last_removal(5), 1U);
  EXPECT_EQ(revisions.last_removal(6), 0U);
  revisions.set(0, 0);
  EXPECT_NE(revisions.digest_with(7), before);
  revisions.set_last_removal(5, 0);
  EXPECT_EQ(revisions.digest_with(7), before);
}

}  // namespace
}  // namespace holdfast::kv
