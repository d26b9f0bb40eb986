#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.hpp"

namespace holdfast::node {

// How far a peer's wall clock is ahead of this node's. A delayed report gives a sample that is too
// low, so the estimate is the highest sample of the last two to four seconds.
class ClockOffset {
 public:
  void add(Instant now, std::int64_t ahead_ms) {
    if (now >= period_end_) {
      earlier_ms_ = period_end_ == Instant() ? ahead_ms : recent_ms_;
      recent_ms_ = ahead_ms;
      period_end_ = now + std::chrono::seconds(2);
    }
    recent_ms_ = std::max(recent_ms_, ahead_ms);
  }
  std::int64_t ahead_ms() const { return std::max(earlier_ms_, recent_ms_); }

 private:
  Instant period_end_;
  std::int64_t earlier_ms_ = 0;
  std::int64_t recent_ms_ = 0;
};

}  // namespace holdfast::node
