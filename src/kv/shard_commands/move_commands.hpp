#pragma once

#include "kv/commands/execution.hpp"
#include "kv/shards/move_entries.hpp"
#include "kv/shards/shard_state.hpp"

namespace holdfast::kv {

// Merges another shard's SlotMap into ours, and starts to serve the slots that this shard has
// gained. Normally replies with OK. If this shard's clock must first catch up with the time of the
// last slot handover, replies with the milliseconds to wait before a retry.
Reply learn_slots(Execution& execution, const SlotMap& other);
// Gives the keyspace three sets of slots: those hidden from commands, those arriving, and those
// frozen. Must be called whenever the owners of slots or the state in Moves have changed.
void hide_moving_slots(const ShardState& shards, Keyspace& keyspace);
// Ensures that FLUSHDB or FLUSHALL also removes the keys that are on their way to this shard. Must
// be called after a request that has emptied database 0.
//
// `is_routed` says who sends the command to all shards:
// - false: the client. New moves to this shard are then refused for a while.
// - true: a node. Moves may go on, because the node repeats the command if slots have moved.
void note_flush_for_moves(Execution& execution, bool is_routed);

}  // namespace holdfast::kv
