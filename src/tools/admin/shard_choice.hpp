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
  // The command gets the other nodes of a shard only if the endpoints have none of them.
  bool prefers_endpoints = false;
};

// Calls `command` with the chosen shards and the time that is left, and tells the user which shards
// these are. A cluster without shards is used as it is. Returns the command's exit code.
// REQUIRES: `command` may be repeated, and lets HasShards pass.
int run_on_shards(Environment& environment, Cluster& entry, ShardChoice choice, Duration timeout,
                  const std::function<int(const std::vector<Cluster*>&, Duration)>& command);

// Returns "shard N: " for the lines about one of several shards, and nothing if it is the only one.
std::string shard_label(const std::vector<Cluster*>& shards, const Cluster& shard);

}  // namespace holdfast::tools
