#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "tools/backup/backup.hpp"

// An archive is healthy if a recent moment of the whole store can be restored from it. The task of
// each shard reads its own log back, and StoreHealth combines their findings into one verdict. All
// signs of health follow from that verdict:
// - LogHealth derives what the nodes are told, and so INFO, the doctor, the metrics and the page.
// - HealthReporter derives the archiver's warnings, its readiness for systemd, and --max-stall.
namespace holdfast::tools {

// Each shard's task keeps this record of the state of its archived log.
struct LogStanding {
  Instant based_at = Instant::max();     // since when it has a base backup; max() if it has none
  Instant saved_as_of = Instant::min();  // it has all writes up to this time
  Instant current_at = Instant::min();   // when it last had all entries whose save was due
  // When the task last made progress. It is max() while the task is still opening the archive.
  Instant on_time_at = Instant::max();
  Instant base_progress_at = Instant::min();  // when a missing base backup last made progress
  std::string base_failure = {};

  bool has_base() const { return based_at != Instant::max(); }
};

struct ArchiveVerdict {
  bool has_bases = false;  // the end of each shard's log can be restored
  // When a recent moment of all shards was last restorable; min() if they have no common moment.
  Instant restorable_at = Instant::min();
  Instant on_time_at = Instant::max();        // that of the slowest shard
  Instant base_progress_at = Instant::min();  // the latest of any shard
  std::string obstacles = {};                 // names the shards that are not restorable, and why
};

// All tasks of an archiver share one object.
class StoreHealth {
 public:
  // Sets the shards of the store. While there are none, the store is unknown, and not restorable.
  void expect(const std::set<ShardId>& shards);
  // Ignores a shard that is not expected.
  void note(ShardId shard, const LogStanding& standing);
  // Notes that the archive is not at its place any more.
  void note_loss(const std::string& cause);
  ArchiveVerdict verdict(Instant now) const;

 private:
  mutable std::mutex mutex_;
  std::map<ShardId, LogStanding> logs_;
};

// The last attempt at a base backup that has made any progress.
struct BaseProgress {
  std::uint64_t attempt_id = 0;
  Instant until = Instant::min();  // may be in the future, while a long step is under way
  std::string last_failure = {};
};

// One task's access to StoreHealth.
class LogHealth {
 public:
  LogHealth(Environment& environment, StoreHealth& store, ShardId shard);

  void note_base();
  void note_missing_base(BaseProgress progress);
  // Notes that entries were saved, although more may be due.
  void note_advance();
  // Notes that a node has answered, and that all entries whose save is due are saved.
  void note_current();
  void note_saved_as_of(Instant time);

  const LogStanding& standing() const { return standing_; }
  // Returns nullopt if the next request may tell the node that the archive is healthy. Otherwise
  // returns the argument of NOBASE; see replica::EntriesRequest.
  std::optional<std::uint64_t> take_objection();

 private:
  void publish() { store_.note(shard_, standing_); }

  Environment& environment_;
  StoreHealth& store_;
  ShardId shard_;
  LogStanding standing_;
  ArchiveVerdict told_;  // the verdict at the last take_objection()
  Instant looked_at_;
  std::uint64_t attempts_ = 0;
  std::uint64_t attempt_id_ = 0;
  bool has_progressed_ = false;
};

// Tells the operator and systemd about the verdict. It belongs to the archiver's main task.
class HealthReporter {
 public:
  HealthReporter(Environment& environment, const StoreHealth& store, ArchiveOptions options);

  // To be called regularly. Throws Failure if the archive has stalled for --max-stall.
  void report();

 private:
  Environment& environment_;
  const StoreHealth& store_;
  ArchiveOptions options_;
  Instant restorable_at_;  // at first, the start of the archiver
  bool has_warned_ = false;
};

}  // namespace holdfast::tools
