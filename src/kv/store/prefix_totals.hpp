#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "kv/store/slot_table.hpp"
#include "kv/store/tiering.hpp"

namespace holdfast::kv {

// Knows by how much an index on a prefix changes the ColdTotals of one database, so that a change
// of the indexes needs no pass over the keys.
//
// The keys of a new prefix are counted by a walk, which may take many steps. Each write updates the
// sums of the prefixes whose walk has passed its key. The walk is not replicated: a complete sum
// depends only on the keys, and a replica whose walk is behind finishes it when it needs the sum.
class PrefixTotals {
 public:
  using Prefixes = std::span<const std::string_view>;

  // Returns the change of cold_totals_of() the entry if an index covers it. Negative numbers wrap
  // around. REQUIRES: the entry is a hash or a document that fits into a record.
  static ColdTotals effect_on(const Entry& entry, const ValueSize& size, std::uint64_t memory);

  // Adds an entry with this effect_on() it. `factor` is 1, or -1 to subtract.
  void count(std::uint16_t slot, const Entry& entry, const ColdTotals& effect,
             std::uint64_t factor);
  // Begins or continues the walks for these prefixes, through about `keys_max` keys of `slots`.
  void walk(std::span<const Slot> slots, Prefixes prefixes, std::size_t keys_max);
  bool has_walked(Prefixes prefixes) const;

  // The effect of indexes on all hashes and documents.
  ColdTotals effect_of_all() const;
  // The effect of the rule's indexes. REQUIRES: has_walked() their prefixes.
  ColdTotals effect_of(const ColdRule& rule) const;
  // Drops the sums that are no longer needed. Those of the old rule stay, because the change may be
  // undone.
  void note_change(const ColdRule& old, const ColdRule& rule);

 private:
  // A place in the order of the walk.
  struct Place {
    std::uint32_t slot;
    std::uint64_t position;  // hash position

    auto operator<=>(const Place&) const = default;
  };
  static constexpr Place kEnd{kSlotCount, 0};

  struct Sums {
    ColdTotals& of(const Entry& entry) { return entry.type() == Type::kHash ? hashes : documents; }
    bool has_passed(std::uint16_t slot, const Entry& entry) const;

    ColdTotals hashes = {};
    ColdTotals documents = {};
    Place next = kEnd;        // the sums have the keys before this place
    bool is_awaited = false;  // no index has had the prefix since its walk began
  };

  // Returns the first place at which one of these prefixes has keys left to count.
  Place begin_walks(Prefixes prefixes);
  void visit(std::uint16_t slot, const Entry& entry, Place begin);
  const Sums& sums_of(std::string_view prefix) const;

  Sums all_;  // of the empty prefix
  std::map<std::string, Sums, std::less<>> by_prefix_;
};

}  // namespace holdfast::kv
