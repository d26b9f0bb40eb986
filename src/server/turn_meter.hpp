#pragma once

#include <cstdint>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/time.hpp"
#include "frontend/shared/statistics.hpp"

namespace holdfast::server {

// Counts event-loop turns and measures them in CPU time, which excludes waiting for a core. Reading
// that clock takes a system call, so it is read at most once a millisecond. The longest turn may
// therefore be overstated by a millisecond.
class TurnMeter {
 public:
  // To be called after each turn, on the thread that ran it.
  void turn_ended(Instant now) {
    ++turns_;
    ++turns_since_reading_;
    if (now >= next_reading_) read_clock(now);
  }
  void reset();
  void add_info(Instant now, std::vector<std::pair<std::string, std::string>>& lines) const;

 private:
  void read_clock(Instant now);

  Instant next_reading_;
  std::thread::id thread_;  // the thread that last read its CPU clock
  Duration used_{};         // the CPU time of `thread_` at that reading
  std::uint64_t turns_since_reading_ = 0;
  std::uint64_t turns_ = 0;
  Duration total_{};
  Duration longest_{};
  frontend::PerSecond turns_rate_;
  frontend::PerSecond microseconds_rate_;
};

}  // namespace holdfast::server
