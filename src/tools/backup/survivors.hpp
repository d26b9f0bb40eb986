#pragma once

#include <string>

#include "tools/backup/backup.hpp"
#include "tools/backup/store_backup.hpp"

// Backups of running nodes that have no quorum. Errors are thrown as Failure.
namespace holdfast::tools {

// Like fetch_store(). For a shard without a quorum, it takes the reachable node with the newest
// log, and applies that whole log in memory. It changes nothing at that node.
DraftedBackup fetch_survivors(Environment& environment, Cluster& cluster,
                              const BackupOptions& options, const DraftMaker& make_draft,
                              const std::string& spool_near);

// Whether this backup of one cluster was made without a quorum.
bool is_of_survivor(const BackupSummary& backup);
// Prints a warning for each shard in the backup that was saved without a quorum.
void warn_of_survivors(Environment& environment, const StoreBackup& backup);

}  // namespace holdfast::tools
