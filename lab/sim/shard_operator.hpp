#pragma once

#include "sim/world.hpp"

namespace holdfast::sim {

// Simulates an operator if Plan::has_moves is set. During the faults, it adds Plan::late_shards,
// moves the slots of MoveMonitor::moving_keys(), cancels moves, rebalances, and removes shards.
// Afterwards all moves must end, and the shards must agree on their slots, catalog and scripts.
void operate_shards(World& world);

}  // namespace holdfast::sim
