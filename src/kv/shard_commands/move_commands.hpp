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
// Keeps keys that are moving to this shard from surviving a FLUSHDB or FLUSHALL. Must be called
// after a request that has emptied database 0. `is_routed` means that a node, and not the client,
// sends the command to all shards, and repeats it if slots change their owner meanwhile.
void note_flush_for_moves(Execution& execution, bool is_routed);

}  // namespace holdfast::kv
