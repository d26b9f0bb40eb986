#include "server/turn_meter.hpp"

#include <algorithm>
#include <chrono>
#include <ctime>

namespace holdfast::server {

void TurnMeter::read_clock(Instant now) {
  next_reading_ = now + std::chrono::milliseconds(1);
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  const Duration used = std::chrono::seconds(time.tv_sec) + Duration(time.tv_nsec / 1000);
  const auto thread = std::this_thread::get_id();
  // Count no time if the thread has changed, because each thread has its own CPU clock.
  const Duration taken = thread == thread_ ? used - used_ : Duration();
  thread_ = thread;
  used_ = used;
  longest_ = std::max(longest_, taken);
  total_ += taken;
  // Both rates are fed at the same moments, so that they describe the same second.
  turns_rate_.add(now, std::exchange(turns_since_reading_, 0));
  microseconds_rate_.add(now, static_cast<std::uint64_t>(taken.count()));
}

void TurnMeter::reset() {
  turns_ = 0;
  total_ = longest_ = {};
}

void TurnMeter::add_info(Instant now,
                         std::vector<std::pair<std::string, std::string>>& lines) const {
  const std::uint64_t per_second = turns_rate_.at(now);
  const std::uint64_t mean_us = per_second == 0 ? 0 : microseconds_rate_.at(now) / per_second;
  lines.emplace_back("used_cpu_longest_turn_usec", std::to_string(longest_.count()));
  lines.emplace_back("eventloop_cycles", std::to_string(turns_));
  lines.emplace_back("eventloop_duration_sum", std::to_string(total_.count()));
  lines.emplace_back("instantaneous_eventloop_cycles_per_sec", std::to_string(per_second));
  lines.emplace_back("instantaneous_eventloop_duration_usec", std::to_string(mean_us));
}

}  // namespace holdfast::server
