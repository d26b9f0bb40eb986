#pragma once

#include <memory>
#include <string>
#include <vector>

#include "kv/shards/shard_state.hpp"
#include "tools/backup/backup_fetch.hpp"

// The backup of a store with several shards is one file with one part per shard. Each part is an
// ordinary backup; see docs/internals/snapshot-format.md. Errors are thrown as Failure.
namespace holdfast::tools {

struct BackupPart {
  ShardId shard;     // zero if this part is the whole file
  std::string name;  // how messages to the user refer to this part
  std::unique_ptr<storage::File> file;
};
// Returns the parts, sorted by shard. A backup without shards has one part. REQUIRES: `file`
// outlives the parts.
std::vector<BackupPart> parts_of(storage::File& file, const std::string& name);
// Whether the file is a backup with one part per shard, judging by its first header.
bool has_parts(storage::File& file);

// Returns the header that precedes a shard's backup. `bytes` is the size of that backup.
std::string part_head(ShardId shard, std::uint64_t parts, std::uint64_t bytes);

// Writes a backup file with one part per shard.
class PartsWriter {
 public:
  PartsWriter(storage::SnapshotDraft draft, std::size_t parts);

  void add(DraftedBackup part);
  // Returns the finished file. Its summary has the total keys and bytes of all shards, and takes
  // the other fields from the shard that was added last.
  DraftedBackup finish(std::string source) &&;

 private:
  storage::SnapshotDraft draft_;
  std::size_t parts_;
  std::optional<BackupSummary> summary_;
};

kv::ShardState shards_in(const BackupSummary& backup);
// For example "shard 2 of 3". Empty for a backup of a store without shards.
std::string name_of_shard(const BackupSummary& backup);

// Saves a store with any number of shards to a draft. Each shard's backup first goes to a temporary
// file, if possible in the folder `spool_near`. With `is_partial`, shards that are down are left
// out.
DraftedBackup fetch_store(Environment& environment, Cluster& cluster, const DraftMaker& make_draft,
                          const std::string& spool_near = {}, bool is_partial = false);

// Fetches backups and stores them. fetch_whole() and begin_parts() discard anything stored before.
class StoreSink {
 public:
  virtual ~StoreSink() = default;
  virtual BackupSummary fetch_whole(Cluster& cluster) = 0;
  virtual void begin_parts(std::size_t count) = 0;
  virtual BackupSummary fetch_part(Cluster& cluster, ShardId shard) = 0;
};
// Fetches a store into `sink`. Returns a text such as "3 shards", or "" if the store was saved as a
// single cluster.
std::string fetch_store(Environment& environment, Cluster& cluster, StoreSink& sink,
                        bool is_partial);

}  // namespace holdfast::tools
