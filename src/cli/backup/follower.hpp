#pragma once

#include <optional>
#include <string>

#include "base/time.hpp"
#include "cli/endpoints.hpp"

namespace holdfast::cli {

// Keeps the archive `dir` up to date until SIGINT or SIGTERM, and then ends the process. The exit
// code is zero if the archive's last entry can be restored.
[[noreturn]] void follow_cluster(const Endpoints& endpoints, const std::string& dir,
                                 std::optional<Duration> keep);

}  // namespace holdfast::cli
