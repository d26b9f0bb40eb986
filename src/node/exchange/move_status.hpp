#pragma once

#include "kv/shards/moves.hpp"
#include "node/core/context.hpp"

// The members of a shard report to each other how much free capacity ("room") they have for moved
// keys, and the leader reports its progress in sending. So any member can answer for the shard.
namespace holdfast::node {

Payload own_move_report(const Context& node);  // for wire::Report::moves

// Returns the shard's status, with the smallest free capacity of any member. A member that is down
// counts with its last report, because it must store the same keys when it returns.
kv::MoveStatus move_status(const Context& node);

}  // namespace holdfast::node
