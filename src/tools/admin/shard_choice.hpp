#pragma once

#include <cstdint>
#include <functional>

#include "tools/common/environment.hpp"

namespace holdfast::tools {

// Chooses the shards for a `holdfast` command that works on one cluster at a time.
struct ShardChoice {
  // This rule applies if the user names no shard, and the endpoints lead to several.
  enum class OfSeveral : std::uint8_t { kRefuse, kFirst, kEach };

  OfSeveral of_several = OfSeveral::kRefuse;
  ShardId named = {};
  // If set, a shard that has addresses in --endpoints is contacted only there, and not at the
  // addresses that it advertises.
  bool prefers_endpoints = false;
};

// Calls `command` with the chosen shards and the rest of `timeout`, and returns its exit code. Also
// tells the user which shards were chosen.
//
// If the user named no shard, `command` first runs on the cluster `entry` alone. In a store with
// shards, that attempt throws HasShards, and `command` runs again with the chosen shards.
// REQUIRES: `command` is safe to repeat, and does not catch HasShards.
int run_on_shards(Environment& environment, Cluster& entry, ShardChoice choice, Duration timeout,
                  const std::function<int(const std::vector<Cluster*>&, Duration)>& command);

// Returns the line prefix "shard N: ", or an empty string if there is only one shard.
std::string shard_label(const std::vector<Cluster*>& shards, const Cluster& shard);

}  // namespace holdfast::tools
