#pragma once

#include "kv/shards/moves.hpp"
#include "node/core/context.hpp"

// Lets any member report its shard's status in slot moves. For this, the members tell each other
// their free capacity for incoming keys, and the leader adds its progress in sending keys.
namespace holdfast::node {

Payload own_move_report(const Context& node);  // for wire::Report::moves

// Returns the shard's status, with the smallest free capacity of any member. A member that is down
// counts with its last report, because it must store the same keys when it returns.
kv::MoveStatus move_status(const Context& node);

}  // namespace holdfast::node
