#pragma once

#include <functional>
#include <string>

#include "cli/demo/child_servers.hpp"

namespace holdfast::cli {

// The demo step that adds a shard. `servers` are two clusters of three nodes, not yet started.
// Throws NotAsExpected if the store does not behave as the demo describes.
void add_shard_under_load(ChildServers& servers,
                          const std::function<void(const std::string&)>& say);

}  // namespace holdfast::cli
