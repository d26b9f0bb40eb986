#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "tools/backup/backup.hpp"

// The archive of a store with several shards is that of the home shard, with a subfolder `shard-N`
// for each other one. So an archive goes on when its store gets shards.
namespace holdfast::tools {

std::string archive_of_shard(const std::string& dir, ShardId shard);
// The shards that have an archive, in order. Returns none if `dir` is no archive.
std::vector<ShardId> shards_of_archive(storage::Disk& disk, const std::string& dir);
// Returns options whose `until` means the same moment in all shards' archives: a time. The user may
// also write SHARD/INDEX for the time of that entry.
ReplayOptions for_all_shards(Environment& environment, const std::string& dir,
                             ReplayOptions options);

// Keeps the archives of all shards but the home shard, each in a task, also of those that are added
// later, and until they leave. The destructor stops them as Ctrl-C does.
class ShardArchivers {
 public:
  // `keep` keeps one archive until it is interrupted, and returns its exit code.
  using Keep = std::function<int(Environment&, Cluster&, const ArchiveOptions&)>;

  ShardArchivers(Environment& environment, Cluster& home, const ArchiveOptions& options, Keep keep)
      : environment_(environment), home_(home), options_(options), keep_(std::move(keep)) {}

  // Must be called often. Throws what one of the tasks has thrown.
  void step();
  // Returns the highest exit code.
  int stop();

 private:
  struct Running {
    std::uint64_t cluster = 0;
    int exit_code = 1;
    std::unique_ptr<Task> task;
  };

  void find_shards();
  void set_aside_if_other(const std::string& dir, std::uint64_t cluster);

  Environment& environment_;
  Cluster& home_;
  const ArchiveOptions& options_;
  Keep keep_;
  Instant search_due_;
  std::map<ShardId, Running> running_;
};

}  // namespace holdfast::tools
