#pragma once

#include "sim/world.hpp"

namespace holdfast::sim {

// Deletes the data folder of one follower, which must fail /servez whenever it refuses a read. Then
// deletes folders until no quorum can write. The leader must name that cause, and answer reads.
// The cluster does not recover, so this must be the last check of a run.
// REQUIRES: the faults have ended, and all members run.
void check_deleted_folders(World& world);

}  // namespace holdfast::sim
