#pragma once

#include <optional>
#include <string>

#include "node/sample.hpp"

namespace holdfast::server {

// Returns the metrics in Prometheus's text format.
// - `sample` is the last one that the node's thread has provided, or null while the node starts.
// - `busy` is how long that thread has been unresponsive.
// - `work` describes the long request that the node is executing, if any.
std::string metrics_text(const node::Sample* sample, bool is_ready, Duration busy,
                         const std::optional<health::Busy>& work = {});

}  // namespace holdfast::server
