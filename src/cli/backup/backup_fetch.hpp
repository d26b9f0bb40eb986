#pragma once

#include <cstdint>
#include <functional>

#include "base/address.hpp"
#include "cli/backup/backup_file.hpp"
#include "cli/endpoints.hpp"
#include "storage/snapshot/snapshot_draft.hpp"

namespace holdfast::cli {

// A backup that was made of a running cluster.
struct FetchedBackup {
  Address from;
  std::uint64_t node = 0;
  bool is_leader = false;
  BackupSummary summary;
  storage::SnapshotDraft draft;  // has the backup, which is verified
};

// Returns an empty draft. It is called for each attempt.
using DraftMaker = std::function<storage::SnapshotDraft()>;

// Saves a cluster's data to a draft, with every write that was acknowledged before the call.
//
// Tries all nodes in `endpoints` and all other members until one sends its data: first the
// followers, beginning with the most up-to-date one, and the leader last. Progress, and failures of
// single nodes, are printed to stderr. Throws BackupError if none is left.
FetchedBackup fetch_backup(const Endpoints& endpoints, const DraftMaker& make_draft);

}  // namespace holdfast::cli
