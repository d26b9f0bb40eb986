#pragma once

#include "node/core/options.hpp"

namespace holdfast::server {

// Makes spdlog's default logger follow --log-format, and name the node in each line. May be called
// again while other threads log.
void set_log_format(const node::Options& options);

}  // namespace holdfast::server
