#pragma once

#include "health/shard_health.hpp"

namespace holdfast::health {

// Returns the problems that no shard can see alone: settings and builds that differ, addresses that
// collide, and memory that several shards count on.
std::vector<Problem> compare_shards(const std::vector<ShardHealth>& shards);

// Returns a sentence for each setting in which the shards differ, but may, because their machines
// do.
std::vector<std::string> tolerated_differences(const std::vector<ShardHealth>& shards);

}  // namespace holdfast::health
