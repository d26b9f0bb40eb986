#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "kv/store/keyspace.hpp"

// These functions go through the keys of one slot.

namespace holdfast::kv {

// A key and its hash position (see position_of()). Valid until the next change of the keyspace.
struct PositionedKey {
  std::uint64_t position;
  std::string_view key;
  bool has_expired = false;
  auto operator<=>(const PositionedKey&) const = default;
};

struct ScanStep {
  std::size_t count;                  // keys visited, including expired ones
  std::optional<std::uint64_t> next;  // hash position for the next call; nullopt: no more keys
};
// Visits `count` keys of the slot (at least one) in hash order, from `position` on, and appends
// them to `keys`. It visits more if further keys have the same hash position as the last one.
// Expired keys count, but are appended only if `with_expired` is set.
//
// Works even for a slot that this shard does not serve. The run time depends on `count`, not on the
// size of the slot.
ScanStep add_keys(const Keyspace& keyspace, std::uint16_t slot, std::uint64_t position,
                  std::size_t count, std::vector<PositionedKey>& keys, bool with_expired = false);

// Returns `count` unexpired keys of the slot in hash order, from `position` on. It returns more if
// further keys have the same hash position as the last one. Expired keys don't count, so a call is
// slow if it must skip many of them.
std::vector<PositionedKey> keys_from(const Keyspace& keyspace, std::uint16_t slot,
                                     std::uint64_t position, std::size_t count);

// Returns the slot's `nth` key in an unspecified order, or null if that key has expired or the slot
// has too few keys.
const Entry* nth_of_slot(const Keyspace& keyspace, std::uint16_t slot, std::size_t nth);

// Calls visit(entry) for every key of the slot that has not expired, in an unspecified order.
template <class Visit>
void for_each_in_slot(const Keyspace& keyspace, std::uint16_t slot, const Visit& visit) {
  if (keyspace.is_hidden(slot)) return;
  keyspace.tables().slot(slot).for_each([&](const Entry& entry) {
    if (!has_expired(entry, keyspace.expired_until_ms())) visit(entry);
  });
}

}  // namespace holdfast::kv
