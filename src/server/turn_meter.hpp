#pragma once

#include <algorithm>
#include <chrono>
#include <ctime>
#include <thread>
#include <utility>

#include "base/time.hpp"

namespace holdfast::server {

// Finds the longest turn in processor time, which leaves out the waits for a core on a busy
// machine. To read that time takes a system call, so it is read at most once a millisecond. The
// result may be too high by that much.
class TurnMeter {
 public:
  // To be called after each turn, on the thread that ran it.
  void turn_ended(Instant now) {
    if (now < next_reading_) return;
    next_reading_ = now + std::chrono::milliseconds(1);
    timespec time{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    const Duration used = std::chrono::seconds(time.tv_sec) + Duration(time.tv_nsec / 1000);
    const Duration turn = used - std::exchange(used_, used);
    if (std::exchange(thread_, std::this_thread::get_id()) != std::this_thread::get_id()) return;
    longest_ = std::max(longest_, turn);
  }
  Duration longest() const { return longest_; }
  void reset() { longest_ = {}; }

 private:
  Instant next_reading_;
  std::thread::id thread_;  // of the last reading
  Duration used_{};         // by that thread until then
  Duration longest_{};
};

}  // namespace holdfast::server
