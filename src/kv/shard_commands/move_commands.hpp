#pragma once

#include "kv/commands/execution.hpp"
#include "kv/shards/move_entries.hpp"
#include "kv/shards/shard_state.hpp"

namespace holdfast::kv {

// Merges another shard's SlotMap into ours, and activates the slots that this shard has gained.
// Returns the reply of kLearnSlots.
Reply learn_slots(Execution& execution, const SlotMap& other);
// Must be called whenever the owners of slots or the state in Moves have changed.
void hide_moving_slots(const ShardState& shards, Keyspace& keyspace);
// Must be called after a request that has flushed database 0. `is_routed` means that a node sends
// this flush to all shards, and repeats it if slots change their owner meanwhile.
void note_flush_for_moves(Execution& execution, bool is_routed);

}  // namespace holdfast::kv
