#pragma once

#include <mutex>

#include "tools/backup/backup.hpp"

namespace holdfast::tools {

// How often an archiver does each of its chores.
struct ArchivePace {
  // After a poll that returns fewer bytes than this, the archiver sleeps for `poll_pause`, so that
  // it writes larger batches.
  std::size_t busy_bytes;
  Duration poll_pause;
  Duration sync_interval;   // between saves of new entries; zero: after each poll
  Duration idle_interval;   // between saves that only move the archive's end
  Duration check_interval;  // between read-backs of the archive
  Duration prune_interval;
  Duration full_pause_max;  // between attempts to write while there is no room

  static ArchivePace of(const ArchiveOptions& options);
};

// Decides when the logs of a store are saved. The tasks of all shards share one object.
//
// A moment can be restored only if all logs reach it, so they are saved in rounds: when one shard
// saves entries, all others follow, even idle ones. A round with entries is followed by another
// round, which takes all logs past those entries.
class SaveRounds {
 public:
  // One shard's situation after it has asked its cluster for entries.
  struct Poll {
    Instant asked_at;
    Instant saved_as_of;  // the shard's archive has all writes up to this time
    bool has_entries = false;
    bool is_urgent = false;
  };

  explicit SaveRounds(const ArchivePace& pace) : pace_(pace) {}

  const ArchivePace& pace() const { return pace_; }
  bool is_due(const Poll& poll) const;
  void note_saved(const Poll& poll, Instant now);

 private:
  bool begins_round(const Poll& poll) const;

  const ArchivePace pace_;
  mutable std::mutex mutex_;
  Instant round_at_ = Instant::min();
  Instant entries_saved_at_ = Instant::min();
};

}  // namespace holdfast::tools
