#pragma once

#include <map>

#include "client/cluster.hpp"
#include "client/shard_map.hpp"

namespace holdfast::client {

// A Cluster for each shard of a store, for the tools that work on all of it.
class Store {
 public:
  // Asks `entry`, which may be any shard, for the others. Its map may be old. Throws Failure.
  Store(Environment& environment, Cluster& entry, Attempts attempts = {});
  Store(Environment& environment, Cluster& entry, ShardMap map);

  const ShardMap& map() const { return map_; }
  // Throws Failure if the shard was restored and not added again, so that its nodes are unknown.
  Cluster& at(ShardId shard);
  // Only database 0 is sharded.
  ShardId owner_of(std::string_view key, std::uint32_t database) const {
    return database == 0 ? map_.owner_of(key_slot(key))->id : kHomeShard;
  }

 private:
  ShardMap map_;
  std::map<ShardId, Cluster> clusters_;
};

}  // namespace holdfast::client
