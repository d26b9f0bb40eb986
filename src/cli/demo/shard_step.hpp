#pragma once

#include <functional>
#include <string>

#include "cli/demo/child_servers.hpp"

namespace holdfast::cli {

// The demo's step with shards. `servers` are two clusters of three nodes that have not started. It
// throws NotAsExpected if the store behaves differently than it says.
void add_shard_under_load(ChildServers& servers,
                          const std::function<void(const std::string&)>& say);

}  // namespace holdfast::cli
