#pragma once

#include <vector>

#include "health/facts.hpp"

namespace holdfast::health {

// Returns the voters that this node (the view's observer) must wait for before it can stop without
// breaking the quorum: those that are down, behind, rebuilding indexes, out of disk space or about
// to stop. Empty if it may stop now. Several waiting nodes stop one at a time, ordered by id.
//
// The node does not wait if the cluster has no leader anyway, or has fewer than three voters. If
// all nodes of the cluster are told to stop, they wait only if the store still needs them: they are
// a shard other than shard 1, they own slots, and shard 1 is up.
// REQUIRES: the view has an observer.
std::vector<NodeId> awaited_before_stop(const View& view);

}  // namespace holdfast::health
