#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <string_view>

#include "kv/store/keyspace.hpp"

// With these functions, a keyspace takes in the keys of slots that come from another shard, and
// drops those that left; see docs/internals/shards.md. None of them reports a change, or may be
// called in a step.

namespace holdfast::kv {

struct Pair;

// The share of slots in Keyspace::size() and memory(). With caches, all keys count as indexed.
std::size_t size_of_slots(const Keyspace& keyspace, const SlotSet& slots);
std::uint64_t memory_of_slot(const Keyspace& keyspace, std::uint16_t slot);
std::uint64_t memory_of_slots(const Keyspace& keyspace, const SlotSet& slots);

inline std::uint64_t hidden_memory(const Keyspace& keyspace) {
  return memory_of_slots(keyspace, keyspace.moving().hidden);
}
inline std::size_t hidden_size(const Keyspace& keyspace) {
  return size_of_slots(keyspace, keyspace.moving().hidden);
}
inline std::size_t count_leftovers(const Keyspace& keyspace) {
  return hidden_size(keyspace) - size_of_slots(keyspace, keyspace.moving().staged);
}
// Changes whenever a key of these slots is added or removed.
std::uint64_t mark_of_slots(const Keyspace& keyspace, SlotSpan span);

// Sets a key with its revision, or adds a piece to it. Returns false if the pair is malformed.
bool stage_key(Keyspace& keyspace, const Pair& pair);
// Changes the value of the pair's key, which gets the pair's expiry and revision. Returns false
// if the key is missing, or if `change` does.
bool change_staged_key(Keyspace& keyspace, const Pair& pair,
                       absl::FunctionRef<bool(const EntryHandle&)> change);
void unstage_key(Keyspace& keyspace, std::string_view key);
void drop_leftovers(Keyspace& keyspace, std::size_t count);

// Takes over the counters of the keyspace from which keys come.
void raise_revisions(Keyspace& keyspace, std::uint64_t last, std::uint64_t all_changed);
// Any missing key of these slots may have been removed while another shard had it.
void note_arrival(Keyspace& keyspace, SlotSpan span);

}  // namespace holdfast::kv
