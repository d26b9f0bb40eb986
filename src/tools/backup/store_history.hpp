#pragma once

#include <set>
#include <string>
#include <vector>

#include "tools/backup/store_archive.hpp"

namespace holdfast::tools {

// Determines which moments of a store an archive can restore, without executing any log entry. A
// moment needs the logs of the home shard (shard 1) and of every shard that owned slots then.
class StoreHistory {
 public:
  struct Period {
    std::uint64_t from_ms = 0;  // both ends are included
    std::uint64_t to_ms = 0;
    // The shards whose logs are needed but missing. If empty, the period can be restored.
    std::set<ShardId> missing;
  };

  // Reads all logs, and skips what is damaged.
  explicit StoreHistory(const StoreArchive& archive);

  // False for the archive of a single cluster, and for the subfolder of one shard.
  bool has_shards() const { return has_shards_; }
  // The shards whose logs are needed to restore the archive's last moment.
  const std::set<ShardId>& last_owners() const { return last_owners_; }
  // Returns the periods from the first restorable moment on. The shards' logs normally end at
  // slightly different times. The short, incomplete periods that this causes are left out.
  std::vector<Period> periods() const;
  std::set<ShardId> missing_at(std::uint64_t unix_ms) const;
  // Describes what can be restored, with one line per period.
  std::string describe() const;

 private:
  std::vector<Period> periods_;
  std::set<ShardId> last_owners_;
  bool has_shards_;
  std::uint64_t usual_lag_ms_;  // the normal spread of the end times of the shards' logs
};

// Returns for example "shard 2", or "shards 2, 3".
std::string name_shards(const std::set<ShardId>& shards);

}  // namespace holdfast::tools
