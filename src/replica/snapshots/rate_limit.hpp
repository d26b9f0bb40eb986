#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.hpp"

namespace holdfast::replica {

// Limits the rate at which chunks are copied or sent. Each chunk delays the next one by its own
// duration, so a low rate means fewer chunks, not smaller ones.
class RateLimit {
 public:
  Instant next_at() const { return next_at_; }  // the earliest time for the next chunk
  void set_next_at(Instant at) { next_at_ = at; }
  void count(Instant now, std::uint64_t bytes, std::uint64_t bytes_per_second) {
    const Duration time = time_for(bytes, bytes_per_second);
    const Duration catch_up_max = std::max(kBurstMax - time, Duration());
    next_at_ = std::max(next_at_, now - catch_up_max) + time;
  }
  static Duration time_for(std::uint64_t bytes, std::uint64_t bytes_per_second) {
    return Duration(bytes * 1'000'000 / bytes_per_second);
  }

 private:
  // Delayed chunks catch up in a burst. It has one chunk, or the bytes for at most this time.
  static constexpr Duration kBurstMax = std::chrono::milliseconds(20);

  Instant next_at_;
};

}  // namespace holdfast::replica
