#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "tools/backup/archive_health.hpp"
#include "tools/backup/archive_writer.hpp"

namespace holdfast::tools {

// Fetches base backups in another task, so that the log is archived meanwhile.
class BaseFetcher {
 public:
  BaseFetcher(Environment& environment, Cluster& cluster, ArchiveWriter& archive)
      : environment_(environment), cluster_(cluster), archive_(archive) {}

  // Starts a fetch if one is due, or collects a finished one. Returns true if the archive should be
  // pruned: a new base backup makes old files needless, and a failed one may have lacked room.
  bool step();
  // Discards a base backup that is being fetched or not yet added, in order to free its disk space.
  void abandon();
  // Ends the pause after earlier failures.
  void hurry();

  // Whether a fetched base backup waits for the archived log to reach its last entry.
  bool awaits_log() const { return shared_.awaited > archive_.head().last.value(); }
  BaseProgress progress() const;

 private:
  static constexpr Duration kRetryMin = std::chrono::seconds(1);
  static constexpr Duration kRetryMax = std::chrono::minutes(5);

  // Both tasks use these.
  struct Shared {
    std::atomic<std::uint64_t> archived = 0;  // the index of the last archived log entry
    std::atomic<std::uint64_t> awaited = 0;   // the index of the fetched backup's last entry
    std::atomic<std::uint64_t> attempt_id = 0;
    std::atomic<Instant> progress_until = Instant::min();
  };

  void start();
  void put_off();
  void fetch(Environment& own, Cluster& cluster, std::uint64_t cluster_id);
  bool take_result();
  bool try_add_first_state();
  bool try_add();

  Environment& environment_;
  Cluster& cluster_;
  ArchiveWriter& archive_;
  // While `task_` exists, only it may access `fetched_` and `draft_`. `draft_` is the backup's
  // temporary file, and stays empty if the backup was uploaded directly to a bucket.
  std::optional<BackupSummary> fetched_;
  std::optional<storage::SnapshotDraft> draft_;
  Shared shared_;
  std::unique_ptr<Task> task_;
  Instant not_before_;
  Duration retry_pause_ = kRetryMin;
  std::string last_failure_;  // empty after a success
};

}  // namespace holdfast::tools
