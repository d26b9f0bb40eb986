#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "cli/endpoints.hpp"

namespace holdfast::cli {

struct WatchOptions {
  std::shared_ptr<Endpoints> endpoints;
  std::string prefix;
  std::uint32_t database = 0;
  std::string feed;  // the key of an existing feed; empty: the watch creates its own
  bool json = false;
  double timeout_seconds = 30;  // for the first answer
};

// Prints the keys with a prefix, and then their changes, until SIGINT or SIGTERM, or until the
// output is closed. Throws an exception with a text for the user if it can't go on.
void watch_prefix(const WatchOptions& options);

}  // namespace holdfast::cli
