#pragma once

#include "health/facts.hpp"
#include "kv/shards/shard_state.hpp"

namespace holdfast::node {

// Updates the health facts `shard` and `store` from `moves`, the status reported by shard `id`.
void add_move_facts(const kv::ShardState& state, ShardId id, const kv::MoveStatus& moves,
                    health::ShardFacts& shard, health::MoveFacts& store);

}  // namespace holdfast::node
