#pragma once

#include <vector>

#include "health/facts.hpp"

namespace holdfast::health {

// Returns the voters that the observer must wait for before it can stop without breaking the
// quorum: those that are down, behind, rebuilding indexes, out of disk space or about to stop.
// Empty if the observer may stop now. Several waiting nodes stop one at a time, ordered by id.
//
// The observer does not wait if the cluster has no leader anyway, has fewer than three voters, or
// is being stopped as a whole. But while shard 1 serves, another shard that owns slots keeps its
// quorum even if all of its nodes are told to stop.
// REQUIRES: the view has an observer.
std::vector<NodeId> awaited_before_stop(const View& view);

}  // namespace holdfast::health
