#pragma once

#include <cstdint>
#include <functional>

#include "tools/common/environment.hpp"

namespace holdfast::tools {

// Decides on which shard of a store a command for one cluster acts.
struct ShardChoice {
  // This rule applies if the user names no shard, and the endpoints lead to several.
  enum class OfSeveral : std::uint8_t { kRefuse, kFirst, kEach };

  OfSeveral of_several = OfSeveral::kRefuse;
  ShardId named = {};
};

// Calls `command` with the chosen shard and the time that is left, and tells the user which shard
// that is. A cluster without shards is used as it is. Returns the first exit code that is not zero.
// REQUIRES: `command` may be repeated, and lets HasShards pass.
int run_on_shard(Environment& environment, Cluster& entry, ShardChoice choice, Duration timeout,
                 const std::function<int(Cluster&, Duration)>& command);

}  // namespace holdfast::tools
