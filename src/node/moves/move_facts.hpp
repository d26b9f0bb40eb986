#pragma once

#include "health/facts.hpp"
#include "kv/shards/shard_state.hpp"

namespace holdfast::node {

// Adds the move status that shard `id` has reported to the health facts `shard` and `store`.
void add_move_facts(const kv::ShardState& state, ShardId id, const kv::MoveStatus& moves,
                    health::ShardFacts& shard, health::MoveFacts& store);

}  // namespace holdfast::node
