#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/slot_set.hpp"
#include "kv/store/deadlines.hpp"
#include "kv/store/slot_table.hpp"

namespace holdfast::kv {

// The bytes of a key and its contents. They are equal on all replicas.
std::uint64_t weight_of(const Entry& entry);

// The entries of a keyspace by slot, and all that is derived from them: deadlines, totals and the
// digest. It knows nothing of time, so expired entries are like all others here.
class KeyTables {
 public:
  // The location of a key's entry, or the location at which it would be inserted.
  struct Location {
    std::uint16_t slot;
    std::uint64_t position;
    std::optional<Table::Iterator> entry;  // nullopt: there is no such key
  };
  // Sums over all entries. Keyspace explains them.
  struct Totals {
    std::size_t size = 0;
    std::size_t key_bytes = 0;
    std::size_t bytes = 0;
    std::uint64_t weight = 0;
    std::uint64_t overhead = 0;
    std::uint64_t memory = 0;
    std::uint64_t expiring_fields = 0;
  };

  // Returns copies of these entries. All slots share one table, because many take long to create.
  // REQUIRES: the result is not changed.
  static KeyTables of_copies(std::span<const Entry* const> entries);

  const SlotTable& slot(std::uint16_t number) const {
    return slots_.empty() ? kNoEntries : slots_[number & (slots_.size() - 1)].entries;
  }
  const Entry* find(std::uint16_t number, std::string_view key) const;
  const Entry* find(std::string_view key) const { return find(key_slot(key), key); }
  void prefetch(std::span<const std::string_view> keys) const;
  // If the keys were numbered slot by slot, returns the slot of the key with this number, and its
  // index within the slot. REQUIRES: number < totals().size.
  std::pair<std::uint16_t, std::size_t> slot_of(std::size_t number) const;
  const Totals& totals() const { return totals_; }
  const Deadlines& deadlines() const { return deadlines_; }
  const Deadlines& field_deadlines() const { return field_deadlines_; }
  Deadlines& deadlines() { return deadlines_; }
  Deadlines& field_deadlines() { return field_deadlines_; }
  // The sorted sets that are worth sweeping; see collection::SortedSet. All of them are due.
  const Deadlines& unswept() const { return unswept_; }
  std::size_t size_of(SlotSpan span) const;
  std::uint64_t memory_of_slot(std::uint16_t number) const {
    return number < slot_memory_.size() ? slot_memory_[number] : 0;
  }
  std::uint64_t digest() { return digests_.sum(slots_); }

  Location locate(std::string_view key);
  const EntryHandle& insert(const Location& location, EntryHandle entry);
  // Returns true if a part of the slot has shrunk or was deleted, so its iterators are invalid.
  bool erase(const Location& location, collection::Garbage& garbage);
  // To change an entry in place, call forget() before, and remember() and mark_changed() after it.
  void forget(std::uint16_t slot, const Entry& entry);
  void remember(std::uint16_t slot, const Entry& entry);
  void forget(const Entry& entry) { forget(key_slot(entry.key()), entry); }
  void remember(const Entry& entry) { remember(key_slot(entry.key()), entry); }
  void mark_changed(std::uint16_t slot) { digests_.mark_changed(slot); }

  bool compact_deadlines(Deadlines::Cursor& of_keys, Deadlines::Cursor& of_fields,
                         collection::Compaction& compaction) {
    return deadlines_.compact(of_keys, compaction) &&
           field_deadlines_.compact(of_fields, compaction);
  }

  // These functions serve snapshots. restore() returns false if the key is there already.
  std::vector<Slot>& slots() { return slots_; }
  void reserve(std::uint16_t slot, std::size_t more) { for_insertion(slot).reserve(more); }
  bool restore(std::uint16_t slot, EntryHandle entry);

 private:
  static constexpr std::size_t kBlockSlots = 128;  // slots in a block, see block_sizes_
  static inline const SlotTable kNoEntries{};

  SlotTable& for_insertion(std::uint16_t slot);
  // REQUIRES: the key is not there.
  const EntryHandle& add(std::uint16_t slot, std::uint64_t position, EntryHandle entry);
  // Counts an entry that is inserted (change = 1) or erased (-1).
  void count(std::uint16_t slot, const Entry& entry, int change) {
    totals_.size += static_cast<std::size_t>(change);
    totals_.key_bytes += static_cast<std::size_t>(change) * entry.key().size();
    block_sizes_[slot / kBlockSlots] += static_cast<std::uint32_t>(change);
  }

  std::vector<Slot> slots_;  // empty until there is a key, so an unused database is small
  std::vector<std::uint64_t> slot_memory_;  // Totals::memory for each of these
  Totals totals_;
  Deadlines deadlines_;
  Deadlines field_deadlines_;  // hashes by the first expiry of a field
  Deadlines unswept_;
  SlotDigests digests_;
  // The number of keys in each block of slots. slot_of() would be slow without it.
  std::array<std::uint32_t, kSlotCount / kBlockSlots> block_sizes_{};
};

}  // namespace holdfast::kv
