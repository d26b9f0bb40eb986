#pragma once

#include <atomic>
#include <cstdint>

#include "base/time.hpp"

namespace holdfast::tools {

// The last attempt at a base backup that has made any progress.
struct BaseProgress {
  std::uint64_t attempt_id = 0;
  Instant until = Instant::min();  // may be in the future, while a long step is under way
};

// The span of time, within this run, to which one cluster's archive can be restored. The span is
// empty while a base backup is missing. Other tasks may read it.
struct RestorableTimes {
  std::atomic<Instant> from = Instant::max();
  std::atomic<Instant> until = Instant::min();
};

// Tracks whether one cluster's archive can restore a recent moment. The archiver is on time while
// the archive has a base backup and all entries whose save is due, or while a missing base backup
// makes progress. node::BackupWatch comes to the same verdict for the doctor and the alerts.
class ArchiveHealth {
 public:
  ArchiveHealth(Instant now, RestorableTimes& restorable)
      : restorable_(restorable), on_time_at_(now), looked_at_(now) {}

  void note_base(Instant now);
  void note_missing_base(Instant now, BaseProgress progress);
  // Notes that a node has answered, and that all entries whose save is due are saved.
  void note_advance(Instant now);
  // Notes that the archive has all writes up to `time`.
  void note_saved_as_of(Instant time);

  bool has_base() const { return restorable_.from.load() != Instant::max(); }
  bool is_restorable() const { return restorable_.from.load() <= restorable_.until.load(); }
  Instant saved_as_of() const { return restorable_.until; }
  Duration stall(Instant now) const { return now - on_time_at_; }
  // Returns the id of the attempt that has made progress since the last call, or zero.
  std::uint64_t take_progressing_attempt();

 private:
  RestorableTimes& restorable_;
  Instant on_time_at_;
  Instant looked_at_;
  std::uint64_t attempts_ = 0;
  std::uint64_t attempt_id_ = 0;
  bool has_progressed_ = false;
};

}  // namespace holdfast::tools
