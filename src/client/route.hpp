#pragma once

#include <string>

#include "client/shard_map.hpp"

namespace holdfast::client {

// The way of a command to its shard. A ShardRouter shares it with its cores.
struct Route {
  ShardMap map;
  bool is_map_stale = true;  // so the core asks its node for a new one
  // The slot of the command's probable key, unless its database is not sharded.
  std::optional<std::uint16_t> slot;
  ShardId redirected_to;      // by the last MOVED, which knows better
  bool is_elsewhere = false;  // the core has given the command up, because it is for another shard
  // The command may have been executed under these numbers, at the shard that had its slot. The
  // reply has moved with the slot, so the next core repeats it under the same ones.
  struct Attempt {
    std::int64_t session = 0;
    std::uint64_t request = 0;
  };
  std::optional<Attempt> earlier;

  const ShardMap::Shard* shard() const {
    // A node that lags may redirect to a shard that was removed.
    if (const ShardMap::Shard* named = map.find(redirected_to)) return named;
    return slot ? map.owner_of(*slot) : map.find(kHomeShard);
  }
};

}  // namespace holdfast::client
