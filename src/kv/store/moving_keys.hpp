#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <string_view>

#include "kv/store/keyspace.hpp"

// These functions add the keys of slots that arrive from another shard, and drop the keys of slots
// that have left; see docs/internals/shards.md. They send no notifications, and must not be called
// during an undoable request (Keyspace::begin_step()).

namespace holdfast::kv {

class Databases;
struct Pair;

// These return the share of Keyspace::size() or memory() that belongs to the given slots. The
// memory may be overestimated: if any key is in the CacheIndex (of evictable keys), all keys are
// assumed to have an entry there.
std::size_t size_of_slots(const Keyspace& keyspace, const SlotSet& slots);
std::uint64_t memory_of_slot(const Keyspace& keyspace, std::uint16_t slot);
std::uint64_t memory_of_slots(const Keyspace& keyspace, const SlotSet& slots);
// Returns the part of memory_of_slot() that data tiering can't free.
inline std::uint64_t pinned_memory_of_slot(const Keyspace& keyspace, std::uint16_t slot) {
  return memory_of_slot(keyspace, slot) - keyspace.tables().tiered_memory_of_slot(slot);
}

inline std::uint64_t hidden_memory(const Keyspace& keyspace) {
  return memory_of_slots(keyspace, keyspace.moving().hidden);
}
inline std::size_t hidden_size(const Keyspace& keyspace) {
  return size_of_slots(keyspace, keyspace.moving().hidden);
}
inline std::size_t count_leftovers(const Keyspace& keyspace) {
  return hidden_size(keyspace) - size_of_slots(keyspace, keyspace.moving().staged);
}
// Returns a checksum that changes whenever a key of these slots is added or removed.
std::uint64_t mark_of_slots(const Keyspace& keyspace, SlotSpan span);

// Brings the key's value into memory if it is cold. A command that stages keys must do so for all
// values that it needs before its first change, because it can't be undone if one is unreadable.
// Throws UnreadableValue.
void warm_staged_key(Databases& databases, std::uint32_t database, std::string_view key);
// Does the same for the streams of arriving feeds, and also warms their parts, because a feed's
// stream must never be cold.
void warm_staged_streams(Databases& databases, std::string_view encoded_feeds);

// Stores an arriving key with its revision, or appends the next part of a large collection. Returns
// false if the pair is malformed.
bool stage_key(Keyspace& keyspace, const Pair& pair);
// Calls `change` on the entry of pair.key, and copies the expiry and revision from `pair` to the
// entry. Returns false if the key is missing or `change` returns false.
bool change_staged_key(Keyspace& keyspace, const Pair& pair,
                       absl::FunctionRef<bool(const EntryHandle&)> change);
void unstage_key(Keyspace& keyspace, std::string_view key);
void drop_leftovers(Keyspace& keyspace, std::size_t count);

// Raises the revision counters to at least those of the source shard's keyspace.
void raise_revisions(Keyspace& keyspace, std::uint64_t last, std::uint64_t all_changed);
// Records a key removal in each arriving slot, so that transactions that WATCH a missing key there
// fail. They must fail, because the key may have been created and removed again while another shard
// owned the slot.
void note_arrival(Keyspace& keyspace, SlotSpan span);

}  // namespace holdfast::kv
