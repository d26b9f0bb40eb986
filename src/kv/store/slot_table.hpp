#pragma once

#include <absl/container/btree_map.h>

#include <bitset>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/core/command.hpp"
#include "kv/store/table.hpp"

namespace holdfast::kv {

// The entries of one slot.
//
// A slot with few entries is a single hash table. A slot with very many, for example because they
// share a hash tag, is divided into parts. Each part is a hash table for a range of hash positions.
// A full part is split, so an insertion moves at most kPartMax entries. To find the next keys in
// the order of their hash positions, it is enough to look at one or two parts.
//
// The borders between the parts depend on the slot's history, which may differ between replicas.
// Nothing that is visible from outside may depend on them.
//
// Invariants: An entry is in the last part that begins at or before its hash position. Only the
// first part may be empty. later_ is null if there is no other part.
class SlotTable {
 public:
  // A part is split at this size. A table that was reserved for as many entries has room for 64
  // more, so it does not grow before that.
  static constexpr std::size_t kPartMax = 800;

  std::size_t size() const { return later_ == nullptr ? first_.size() : later_->size; }
  bool empty() const { return size() == 0; }

  // The part for entries with this hash position, whether or not it has any.
  const Table& part_of(std::uint64_t position) const {
    return later_ == nullptr ? first_ : part_among(position);
  }
  Table& part_of(std::uint64_t position) {
    return const_cast<Table&>(std::as_const(*this).part_of(position));
  }
  // The first hash position of the part that follows the one with `position`; nullopt if there is
  // none.
  std::optional<std::uint64_t> next_part(std::uint64_t position) const;
  // Returns Table::end() if the key is not there.
  Table::Iterator find(std::uint64_t position, std::string_view key) const {
    return part_of(position).find(position, key);
  }
  // The entry with this number, in an unspecified order. REQUIRES: number < size().
  const Entry& nth(std::size_t number) const;
  template <class Visit>
  void for_each(const Visit& visit) const {
    for_each_entry(first_, visit);
    if (later_ == nullptr) return;
    for (const auto& [position, part] : later_->parts) for_each_entry(*part, visit);
  }

  // Returns true if an insertion at this hash position will not move any handle.
  bool has_room(std::uint64_t position) const;
  // Makes room for entries that are about to be inserted one by one.
  void reserve(std::size_t more);
  // Inserts an entry; `position` is the hash position of its key. REQUIRES: the key is not there.
  Table::Iterator insert(std::uint64_t position, EntryHandle entry);
  // Erases an entry from the part with `position`. Returns true if it was the part's last entry;
  // the part is deleted then.
  bool erase(std::uint64_t position, Table::Iterator at);

 private:
  struct Later {
    absl::btree_map<std::uint64_t, std::unique_ptr<Table>> parts;  // by first hash position
    std::size_t size = 0;                                          // entries in all parts
  };

  // A part that cannot be split grows beyond kPartMax. Each further multiple is another attempt.
  static bool is_full(const Table& part) { return !part.empty() && part.size() % kPartMax == 0; }

  const Table& part_among(std::uint64_t position) const;
  void split(Table& part);

  Table first_;
  std::unique_ptr<Later> later_;
};

// Takes exactly half a cache line.
struct alignas(32) Slot {
  SlotTable entries;
  std::uint64_t digest = 0;  // sum of those of the entries; see SlotDigests
};

// Keeps the sum of the digests of all entries, and reads only the slots that have changed.
class SlotDigests {
 public:
  void mark_changed(std::uint16_t slot) {
    if (is_dirty_[slot]) return;
    is_dirty_.set(slot);
    dirty_.push_back(slot);
  }
  // Counts a new entry at once, instead of marking its slot. REQUIRES: the earlier calls had the
  // same rules.
  void add(Slot& slot, const Entry& entry, std::uint32_t rules) {
    rules_ = rules;
    // Under older rules, the digest would have to read a cold string, so it is left to sum().
    if (entry.is_cold() && !has(rules, feature::kTiering))
      return mark_changed(key_slot(entry.key()));
    add(slot, digest_of(entry, rules));
  }
  std::uint64_t sum(std::span<Slot> slots, std::uint32_t rules = kRules);

 private:
  void add(Slot& slot, std::uint64_t digest) {
    slot.digest += digest;
    sum_ += digest;
  }

  std::uint32_t rules_ = kFirstRules;  // by which the digests of the slots were computed
  std::uint64_t sum_ = 0;              // of Slot::digest, which is out of date in the dirty slots
  std::vector<std::uint16_t> dirty_;
  std::bitset<kSlotCount> is_dirty_;
};

}  // namespace holdfast::kv
