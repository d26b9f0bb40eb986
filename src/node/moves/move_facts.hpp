#pragma once

#include "health/facts.hpp"
#include "kv/shards/shard_state.hpp"

namespace holdfast::node {

// Adds what a shard has told about its moves to the facts about it, and to those about its store.
void add_move_facts(const kv::ShardState& state, ShardId id, const kv::MoveStatus& moves,
                    health::ShardFacts& shard, health::MoveFacts& store);

}  // namespace holdfast::node
