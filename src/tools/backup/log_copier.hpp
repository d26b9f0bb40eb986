#pragma once

#include <string>

#include "tools/backup/archive_health.hpp"
#include "tools/backup/archive_space.hpp"
#include "tools/backup/entry_source.hpp"
#include "tools/backup/shard_archives.hpp"

namespace holdfast::tools {

// Copies one cluster's log into its archive. It holds entries in memory until their save is due.
class LogCopier {
 public:
  struct Copied {
    bool is_much = false;
    bool has_written = false;
    bool has_skipped = false;  // the log begins, or goes on after a gap
    // Whether the archive has every write that was acknowledged before the call of copy().
    bool is_confirmed = false;
  };

  // `duty` is null unless the cluster is known to be a shard.
  LogCopier(Environment& environment, Cluster& cluster, ArchiveWriter& archive, LogHealth& health,
            SaveRounds& rounds, const ShardDuty* duty);

  // Asks the cluster once, and saves if that is due or `is_urgent`.
  Copied copy(bool is_urgent);
  // Drops the entries in memory, because the archive was reopened.
  void forget_held() { held_ = {}; }
  std::uint64_t cluster_ms() const { return source_.cluster_ms(); }

 private:
  struct Held {
    std::string entries;
    std::uint64_t count = 0;
    std::uint64_t last_checksum = 0;
  };

  // The cluster's commit index at some time.
  struct Goal {
    Index commit;
    Instant asked_at;
  };

  void note_backlog(Goal present);
  ArchivePosition position();
  EntrySource::Delivery poll(bool confirms);
  void hold(const std::string& entries);
  void save(std::uint64_t complete_ms);
  void skip(const EntrySource::Delivery& delivery);
  void check_clock(std::uint64_t cluster_ms);

  Environment& environment_;
  Cluster& cluster_;
  ArchiveWriter& archive_;
  LogHealth& health_;
  SaveRounds& rounds_;
  const ShardDuty* duty_;
  EntrySource source_;
  Held held_;
  std::optional<Goal> goal_;
  Instant confirm_due_;
  HourlyWarning of_wrong_clock_;
  HourlyWarning of_other_cluster_;
};

}  // namespace holdfast::tools
