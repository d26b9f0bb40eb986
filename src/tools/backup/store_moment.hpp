#pragma once

#include <string>
#include <vector>

#include "tools/backup/backup.hpp"
#include "tools/backup/backup_fetch.hpp"
#include "tools/backup/store_archive.hpp"

// Extracts the state at one point in time from an archive with any number of shards. Errors are
// thrown as Failure.
namespace holdfast::tools {

// Returns where to stop replaying each shard's log for `options.until`, sorted by shard. Shards
// whose logs don't cover that moment are left out.
std::vector<Cut> find_moment(Environment& environment, StoreArchive& archive,
                             const ReplayOptions& options);
// The error for a moment at which the archive lacks `what`.
Failure lacks_moment(const StoreArchive& archive, const std::string& what);

struct MomentOptions {
  std::string dir;
  ReplayOptions replay = {};
  std::string spool_near = {};  // the preferred folder for temporary files
  bool is_partial = false;      // shards may be missing
};
// Creates a temporary file, like make_spool(). For an archive in a bucket, it falls back to memory
// if no local disk is usable.
storage::SnapshotDraft make_spool_for(Environment& environment, const MomentOptions& options);
// Makes a backup of the moment in `options`, with one shard in memory at a time.
DraftedBackup save_store_moment(Environment& environment, const MomentOptions& options,
                                const DraftMaker& make_draft);

}  // namespace holdfast::tools
