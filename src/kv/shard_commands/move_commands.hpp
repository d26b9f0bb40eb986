#pragma once

#include "kv/commands/execution.hpp"
#include "kv/shards/move_entries.hpp"
#include "kv/shards/shard_state.hpp"

namespace holdfast::kv {

// Merges another shard's SlotMap into ours, and starts to serve the slots that this shard has
// gained. Replies with OK, or with the milliseconds to wait before a retry; see kLearnSlots.
Reply learn_slots(Execution& execution, const SlotMap& other);
// Tells the keyspace which slots are hidden from commands, arriving or frozen. Must be called
// whenever the owners of slots or the state in Moves have changed.
void hide_moving_slots(const ShardState& shards, Keyspace& keyspace);
// Ensures that FLUSHDB or FLUSHALL also removes the keys that are on their way to this shard. Must
// be called after a request that has emptied database 0.
//
// `is_routed` is false if the client flushes each shard itself. New moves to this shard are then
// refused for a while. It is true if a node sends the command to all shards. Moves need no pause
// then, because that node repeats the command if slots have changed their owner.
void note_flush_for_moves(Execution& execution, bool is_routed);

}  // namespace holdfast::kv
