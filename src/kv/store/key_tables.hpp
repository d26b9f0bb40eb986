#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/slot_set.hpp"
#include "kv/store/deadlines.hpp"
#include "kv/store/prefix_totals.hpp"
#include "kv/store/slot_table.hpp"
#include "kv/store/tiering.hpp"

namespace holdfast::kv {

// The bytes of a key and its contents. They are equal on all replicas.
std::uint64_t weight_of(const Entry& entry);
// The approximate bytes of a key in a snapshot, which has only the stub of a cold value.
std::size_t snapshot_bytes_of(const Entry& entry);
// The bytes of a key in a snapshot and a cold file together. A value that is large enough to be
// cold counts with a stub and the head of a record, so the result is equal on all replicas.
std::uint64_t disk_bytes_of(const Entry& entry);
std::uint64_t disk_bytes_of(std::uint64_t key_bytes, std::uint64_t value_weight,
                            std::uint64_t record_bytes);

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
    std::uint64_t disk_bytes = 0;
    std::uint64_t expiring_fields = 0;
    // The memory that tiering could save if no index or feed kept values in memory. It is counted
    // also while tiering is off.
    std::uint64_t tierable_memory = 0;
    // With tiering, the part of that which indexes keep in memory.
    std::uint64_t indexed_memory = 0;
    ColdTotals cold = {};
  };

  // Returns copies of these entries, with cold values loaded into memory. All slots share one
  // table, because many take long to create.
  // REQUIRES: the result is not changed.
  static KeyTables of_copies(std::span<const Entry* const> entries);

  const SlotTable& slot(std::uint16_t number) const {
    return slots_.empty() ? kNoEntries : slots_[number & (slots_.size() - 1)].entries;
  }
  const Entry* find(std::uint16_t number, std::string_view key) const;
  const Entry* find(std::string_view key) const;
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
    return number < slot_totals_.size() ? slot_totals_[number].memory : 0;
  }
  // The part of that memory which is free when all values that the ColdRule covers are cold. It
  // assumes that the indexes cover the same share of the hashes and documents in each slot.
  std::uint64_t tiered_memory_of_slot(std::uint16_t number) const;
  std::uint64_t disk_bytes_of_slot(std::uint16_t number) const {
    return number < slot_totals_.size() ? slot_totals_[number].disk_bytes : 0;
  }
  std::uint64_t digest(std::uint32_t rules = kRules) { return digests_.sum(slots_, rules); }

  const ColdRule& cold_rule() const { return cold_rule_; }
  // Visits all entries if that turns tiering on or off. For a new indexed prefix, it visits those
  // that count_prefixes() has left.
  void set_cold_rule(ColdRule rule);
  // Prepares for an index on these prefixes, and visits about `keys_max` entries for that.
  void count_prefixes(PrefixTotals::Prefixes prefixes, std::size_t keys_max) {
    prefix_totals_.walk(slots_, prefixes, keys_max);
  }
  const PrefixTotals& prefix_totals() const { return prefix_totals_; }  // empty without tiering
  // The slots that may have values which could be cooled. The Cooler clears their bits.
  const std::bitset<kSlotCount>& warm_slots() const { return warm_slots_; }
  std::bitset<kSlotCount>& warm_slots() { return warm_slots_; }
  // The slots to which a move or a restore has brought values since the Cooler last took such ones.
  const std::bitset<kSlotCount>& arrived_slots() const { return arrived_slots_; }
  std::bitset<kSlotCount>& arrived_slots() { return arrived_slots_; }

  // Includes the keys that have a ColdTotals::middle_weight. The Cooler removes the others.
  const ColdRule::Names& long_keys() const { return long_keys_; }
  ColdRule::Names& long_keys() { return long_keys_; }

  Location locate(std::string_view key);
  const EntryHandle& insert(const Location& location, EntryHandle entry);
  // Returns true if a part of the slot has shrunk or was deleted, so its iterators are invalid.
  bool erase(const Location& location, collection::Garbage& garbage);
  // To change an entry in place, call forget() before, and remember() and mark_changed() after it.
  void forget(std::uint16_t slot, const Entry& entry);
  void remember(std::uint16_t slot, const Entry& entry);
  void mark_changed(std::uint16_t slot) { digests_.mark_changed(slot); }

  bool compact_deadlines(Deadlines::Cursor& of_keys, Deadlines::Cursor& of_fields,
                         collection::Compaction& compaction) {
    return deadlines_.compact(of_keys, compaction) &&
           field_deadlines_.compact(of_fields, compaction);
  }

  // These functions serve snapshots. restore() returns false if the key is there already.
  std::vector<Slot>& slots() { return slots_; }
  void reserve(std::uint16_t slot, std::size_t more) { for_insertion(slot).reserve(more); }
  bool restore(std::uint16_t slot, EntryHandle entry, std::uint32_t rules);

 private:
  static constexpr std::size_t kBlockSlots = 128;  // slots in a block, see block_sizes_
  static inline const SlotTable kNoEntries{};

  struct SlotTotals {
    std::uint64_t memory = 0;
    std::uint64_t disk_bytes = 0;
  };
  // The memory that cooling frees or would free, if there is no index.
  struct TieredMemory {
    std::uint64_t indexable = 0;  // of hashes and documents
    std::uint64_t others = 0;
  };

  SlotTable& for_insertion(std::uint16_t slot);
  // REQUIRES: the key is not there.
  const EntryHandle& add(std::uint16_t slot, std::uint64_t position, EntryHandle entry);
  // In these functions, `factor` is 1 for remember(), and -1 for forget().
  void count_sizes(std::uint16_t slot, const Entry& entry, bool has_expiring_field,
                   std::uint64_t factor);
  void count_cold(std::uint16_t slot, const Entry& entry, const ValueSize& size,
                  std::uint64_t memory, std::uint64_t factor);
  void count_cold(std::uint16_t slot, const Entry& entry, std::uint64_t factor) {
    count_cold(slot, entry, entry.value_size(), memory_of(entry), factor);
  }
  void set_indexed_prefixes(ColdRule rule);
  void set_feed_streams(std::shared_ptr<const ColdRule::Names> names);
  // Counts an entry that is inserted (change = 1) or erased (-1).
  void count(std::uint16_t slot, const Entry& entry, int change) {
    totals_.size += static_cast<std::size_t>(change);
    totals_.key_bytes += static_cast<std::size_t>(change) * entry.key().size();
    block_sizes_[slot / kBlockSlots] += static_cast<std::uint32_t>(change);
  }

  std::vector<Slot> slots_;  // empty until there is a key, so an unused database is small
  std::vector<SlotTotals> slot_totals_;           // for each of these
  std::vector<TieredMemory> slot_tiered_memory_;  // empty without tiering
  Totals totals_;
  Deadlines deadlines_;
  Deadlines field_deadlines_;  // hashes by the first expiry of a field
  Deadlines unswept_;
  SlotDigests digests_;
  ColdRule cold_rule_;
  PrefixTotals prefix_totals_;
  std::bitset<kSlotCount> warm_slots_;
  std::bitset<kSlotCount> arrived_slots_;
  ColdRule::Names long_keys_;
  // The number of keys in each block of slots. slot_of() would be slow without it.
  std::array<std::uint32_t, kSlotCount / kBlockSlots> block_sizes_{};
};

}  // namespace holdfast::kv
