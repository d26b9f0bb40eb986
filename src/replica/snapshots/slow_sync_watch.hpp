#pragma once

#include <algorithm>
#include <chrono>
#include <optional>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace holdfast::replica {

// Detects that log syncs are much slower than usual, for example because a snapshot competes for
// the disk. It times one entry at a time, until that entry is durable. The usual time is a moving
// average of the samples taken while no snapshot is being written.
class SlowSyncWatch {
 public:
  // To be called in each event-loop turn, with the log's last index and its last durable index.
  void observe(Instant now, Index last, Index durable, bool is_making_snapshot) {
    if (timed_) {
      const Duration taken = now - timed_->since;
      // Check even if the entry is not durable yet, so that a stalled disk is noticed at once.
      if (taken > limit()) high_until_ = now + kHighFor;
      if (durable < std::min(timed_->index, last)) return;
      // The sample is capped, so that a single stall barely changes the moving average.
      if (!is_making_snapshot) usual_ += (std::min(taken, limit()) - usual_) / kSmoothing;
      timed_.reset();
    }
    if (durable < last) timed_ = Timed{last, now};
  }

  bool is_high(Instant now) const { return now < high_until_; }

 private:
  // This much extra delay is tolerated, because even on a fast disk a log sync may have to wait for
  // one write of a snapshot.
  static constexpr Duration kTolerance = std::chrono::milliseconds(5);
  static constexpr Duration kHighFor = std::chrono::milliseconds(200);
  static constexpr int kSmoothing = 16;  // the span of the moving average, in entries

  struct Timed {
    Index index;
    Instant since;
  };

  Duration limit() const { return 2 * usual_ + kTolerance; }

  std::optional<Timed> timed_;
  Duration usual_{};
  Instant high_until_;
};

}  // namespace holdfast::replica
