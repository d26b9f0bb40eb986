#pragma once

#include "health/shard_health.hpp"

namespace holdfast::health {

// Returns the problems that no shard can see alone: different settings or builds, duplicate
// addresses, and machines whose memory is overcommitted by nodes of several shards.
std::vector<Problem> compare_shards(const std::vector<ShardHealth>& shards);

// Some settings depend on the machine, so shards may have different values. Returns a sentence for
// each such setting that does differ.
std::vector<std::string> tolerated_differences(const std::vector<ShardHealth>& shards);

}  // namespace holdfast::health
