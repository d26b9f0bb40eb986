#pragma once

#include <string_view>

#include "explore/state.hpp"
#include "explore/universe.hpp"

namespace holdfast::explore {

// Records the leaders and the committed entries in `state`, and checks the properties of the whole
// cluster (Raft figure 3). Returns the property that does not hold, or an empty string. `changed`
// is the node, counted from 0, that has just had its turn; only what it changed is checked. The
// properties of a single node are checked by take_turn().
std::string_view record_and_check(State& state, std::size_t changed, const Universe& universe,
                                  const Bounds& bounds);

// Whether another intact disk has all committed entries, and the newest term that had a leader.
// Otherwise no algorithm could keep the properties if this node's disk were put back.
bool survives_putting_back(const State& state, std::size_t node, const Universe& universe,
                           const Bounds& bounds);

}  // namespace holdfast::explore
