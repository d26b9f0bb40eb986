#pragma once

#include "sim/world.hpp"

namespace holdfast::sim {

// Lets the wall clocks of a majority jump in some shards, perhaps while all their nodes restart,
// and then sets them right. Throws Monitor::Violation unless these promises hold:
//
//  - Within a minute, the time that clients see is right again, even if a minority of the clocks
//    stays wrong and the leader dies.
//  - Keys and fields keep the time that they have left, and no expired key returns.
//  - A new absolute expiry is kept to the millisecond.
//  - All this also holds after slots have moved, and after another restart of all nodes.
//
// Other keys may expire early. REQUIRES: the faults and all other workloads have ended.
void check_clock_jumps(World& world);

}  // namespace holdfast::sim
