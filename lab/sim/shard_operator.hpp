#pragma once

#include "sim/world.hpp"

namespace holdfast::sim {

// The workload of Plan::has_moves. While the faults last, it adds the late shards, moves the slots
// of MoveMonitor::moving_keys(), cancels, rebalances, and removes shards. Afterwards all moves must
// end, and the shards must agree on their slots, catalog and scripts.
void operate_shards(World& world);

}  // namespace holdfast::sim
