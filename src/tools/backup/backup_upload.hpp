#pragma once

#include <functional>
#include <string>
#include <vector>

#include "tools/backup/backup_fetch.hpp"

// Uploads backups to a bucket without a local file. An object becomes visible only when the backup
// is complete and verified. Errors are thrown as Failure.
namespace holdfast::tools {

struct UploadedStore {
  std::string source;                // where the backup came from, for messages
  std::vector<BackupSummary> parts;  // sorted by shard
  // A copy of parts[0], except that the key and byte counts are totals over all shards.
  BackupSummary summary;
};
// Backs up all shards of a store to the object at `url`. With `is_partial`, shards that are down
// are left out. Unless `replaces` is set, it fails if the object exists when the upload ends.
UploadedStore upload_store(Environment& environment, Cluster& cluster, const std::string& url,
                           bool replaces, bool is_partial);

// Uploads a base backup of one cluster to the archive `dir`. `approve` is called just before the
// object becomes visible. The callback may block, or throw to cancel the upload.
BackupSummary upload_base(Environment& environment, Cluster& cluster, const std::string& dir,
                          const std::function<void(const BackupSummary&)>& approve);

void upload_draft(Environment& environment, storage::SnapshotDraft& draft, const std::string& url,
                  bool replaces);

Failure exists_already(const std::string& path);

}  // namespace holdfast::tools
