#pragma once

#include <cstdint>
#include <string>

#include "tools/common/environment.hpp"

namespace holdfast::tools {

struct WatchOptions {
  std::string prefix;
  std::uint32_t database = 0;
  std::string feed;  // the key of an existing feed; empty: the watch creates its own
  bool json = false;
  std::string feed_suffix = {};  // appended to the key of the feed that the watch creates
};

// Prints the keys that begin with `options.prefix`, and then their changes. Runs until it is
// interrupted or the output is closed. `timeout` limits only the wait for the first reply; later
// requests are retried forever.
int watch_prefix(Environment& environment, Cluster& cluster, const WatchOptions& options,
                 Duration timeout);

}  // namespace holdfast::tools
