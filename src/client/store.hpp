#pragma once

#include <map>

#include "client/cluster.hpp"
#include "client/shard_map.hpp"

namespace holdfast::client {

// Holds a Cluster for each shard, for the tools that work on a whole store.
class Store {
 public:
  // Fetches a possibly stale shard map from `entry`, which may be any shard. Throws Failure.
  Store(Environment& environment, Cluster& entry, Attempts attempts = {});
  Store(Environment& environment, Cluster& entry, ShardMap map);

  const ShardMap& map() const { return map_; }
  // Returns the client of a shard. Throws Failure if the shard's nodes are unknown, as they are
  // between a restore and `holdfast shard add`.
  Cluster& at(ShardId shard);
  // Returns the shard that stores the key. Databases other than 0 are entirely in the home shard.
  ShardId owner_of(std::string_view key, std::uint32_t database) const {
    return database == 0 ? map_.owner_of(key_slot(key))->id : kHomeShard;
  }

 private:
  ShardMap map_;
  std::map<ShardId, Cluster> clusters_;
};

}  // namespace holdfast::client
