#pragma once

#include "health/checks.hpp"

namespace holdfast::health {

// The part of examine() about the other shards of the cluster's store.
std::vector<Problem> examine_store(const View& view);

// Tells in whole sentences of the requests that a store with several shards would refuse. Empty if
// there were none.
std::string spanning_requests(const View& view);

// The facts of the member that knows the store best: the leader, or else one that is caught up.
// Null if there is none.
const Facts* witness_of_store(const View& view);

}  // namespace holdfast::health
