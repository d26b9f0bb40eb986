#pragma once

#include <algorithm>

#include "base/patience.hpp"
#include "config/options.hpp"

namespace holdfast::config {

// A stall or a silence counts as an outage when it is longer than this; see node::Outages. The
// lower bound is above the interval of the reports, so that an idle node has no outage. The upper
// bound is below the usual timeouts of clients.
inline Duration outage_time(const Options& options) {
  return std::clamp<Duration>(options.replica.raft.election_timeout_min,
                              std::chrono::milliseconds(300),
                              stretched(std::chrono::milliseconds(500)));
}

// The outage time for a node of another shard is longer, because it sends only keep-alives.
inline Duration far_outage_time(const Options& options) {
  return outage_time(options) + std::chrono::milliseconds(200);
}

}  // namespace holdfast::config
