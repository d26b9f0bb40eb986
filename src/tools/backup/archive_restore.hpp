#pragma once

#include <string>

#include "tools/backup/archive.hpp"
#include "tools/backup/backup.hpp"
#include "tools/backup/replay.hpp"

namespace holdfast::tools {

// Returns the state at a moment. Throws Failure if the archive does not have it. `options.until` is
// not read.
Replay replay_archive(Environment& environment, const Archive& archive, const Moment& moment,
                      const ReplayOptions& options = {});

// Writes a backup of the state at `options.until` to an empty draft. All backups of the same entry
// have the same number, so nodes that were restored from them form one cluster.
void save_moment(Environment& environment, const std::string& dir, const ReplayOptions& options,
                 storage::SnapshotDraft& draft);

}  // namespace holdfast::tools
