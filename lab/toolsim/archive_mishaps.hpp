#pragma once

#include <memory>

#include "tools/backup/backup.hpp"
#include "toolsim/bucket_server.hpp"

namespace holdfast::sim {

// Runs an archiver while one of the events of an operator's day happens to it: files are removed or
// cut off, the archive is switched, emptied, unmounted or set back, a shard is out of reach, and
// the archiver hangs. Afterwards, the signs of health must be true, and the archive must heal.
//
// The archive is in `bucket`, or else on `disk`. REQUIRES: the faults are over, the clocks are
// right, and no other archiver runs.
void try_mishaps(World& world, const tools::ArchiveOptions& options, Tools::Disk disk,
                 const std::shared_ptr<BucketServer>& bucket = nullptr);

}  // namespace holdfast::sim
