#include "server/net/refusal_log.hpp"

#include <spdlog/spdlog.h>

namespace holdfast::server {

void RefusalLog::report(const std::string& address, const std::string& reason) {
  constexpr std::size_t kReportedMax = 100;
  if (reported_.size() >= kReportedMax) reported_.clear();
  const std::string host = address.substr(0, address.rfind(':'));
  if (++reported_[host + reason] > 1) return;
  spdlog::warn("closed a connection from {} {}: {}", address, connections_, reason);
}

}  // namespace holdfast::server
