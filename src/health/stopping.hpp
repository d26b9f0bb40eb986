#pragma once

#include <vector>

#include "health/facts.hpp"

namespace holdfast::health {

// Returns the voters that this node must wait for, so that its stop does not break the quorum.
// These are voters that are down, behind, rebuilding indexes, out of disk space or about to stop.
// If several nodes are waiting, their ids decide which stops first.
//
// The result is empty if the node may stop now, that is, in any of these cases:
// - Enough healthy voters remain, or this node is not a voter.
// - The cluster has no leader anyway, or has fewer than three voters.
// - All nodes of the cluster are told to stop, and the store does not need this shard.
//
// While shard 1, the home shard, is up, the store needs every other shard that owns slots. So when
// a whole store is stopped, shard 1 stops first.
// REQUIRES: `view.observer` is set. It names this node.
std::vector<NodeId> awaited_before_stop(const View& view);

}  // namespace holdfast::health
