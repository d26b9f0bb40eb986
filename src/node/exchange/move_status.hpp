#pragma once

#include "kv/shards/moves.hpp"
#include "node/core/context.hpp"

// The members of a shard tell each other how much room they have for the keys of a move, and the
// leader tells how far it is with sending. So each of them can speak for the whole shard.
namespace holdfast::node {

Payload own_move_report(const Context& node);  // for wire::Report::moves

// The room is that of the member with the least. A member that is down counts with its last report,
// because it gets the same keys when it returns.
kv::MoveStatus move_status(const Context& node);

}  // namespace holdfast::node
