#pragma once

#include <string>

#include "client/shard_map.hpp"

namespace holdfast::client {

// The routing state of the current command, which a ShardRouter shares with its ClerkCores.
struct Route {
  ShardMap map;
  bool is_map_stale = true;  // if set, the ClerkCore asks its node for a new map
  // The slot of the argument that is probably the key. Empty if the database is not sharded.
  std::optional<std::uint16_t> slot;
  ShardId redirected_to;      // the shard in the last MOVED, which overrides `slot`
  bool is_elsewhere = false;  // the ClerkCore gave up, because the command is for another shard
  // The session and request number under which the slot's previous shard may have executed the
  // command. Recorded replies move with the slot, so the retry at the new shard uses the same ids.
  struct Attempt {
    std::int64_t session = 0;
    std::uint64_t request = 0;
  };
  std::optional<Attempt> earlier;

  const ShardMap::Shard* shard() const {
    // Ignore a redirect to an unknown shard: a lagging node may name one that was removed.
    if (const ShardMap::Shard* named = map.find(redirected_to)) return named;
    return slot ? map.owner_of(*slot) : map.find(kHomeShard);
  }
};

}  // namespace holdfast::client
