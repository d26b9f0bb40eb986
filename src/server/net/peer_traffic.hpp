#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "frontend/shared/statistics.hpp"

namespace holdfast::server {

// Counts the bytes that go to or come from other nodes, for INFO.
class PeerTraffic {
 public:
  // Counts a message. This needs no clock, because the rate is updated only in end_turn().
  void add(std::uint64_t bytes) { in_turn_ += bytes; }
  void end_turn(Instant now) {
    if (in_turn_ == 0) return;
    total_ += in_turn_;
    rate_.add(now, std::exchange(in_turn_, 0));
  }
  void reset() { total_ = 0; }

  // `direction` is "input" or "output".
  void add_info(Instant now, std::string_view direction,
                std::vector<std::pair<std::string, std::string>>& lines) const {
    lines.emplace_back(fmt::format("total_net_repl_{}_bytes", direction), std::to_string(total_));
    lines.emplace_back(fmt::format("instantaneous_{}_repl_kbps", direction),
                       fmt::format("{:.2f}", static_cast<double>(rate_.at(now)) / 1024));
  }

 private:
  std::uint64_t in_turn_ = 0;
  std::uint64_t total_ = 0;
  frontend::PerSecond rate_;
};

}  // namespace holdfast::server
