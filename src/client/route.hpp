#pragma once

#include <string>

#include "client/shard_map.hpp"

namespace holdfast::client {

// The routing state of the current command, which a ShardRouter shares with its ClerkCores.
struct Route {
  ShardMap map;
  bool is_map_stale = true;  // if set, the ClerkCore asks its node for a new map
  // The slot of the command's key, as far as the client can guess which argument is the key. Only
  // database 0 is sharded, so this is empty for all other databases.
  std::optional<std::uint16_t> slot;
  ShardId redirected_to;      // the shard in the last MOVED, which overrides `slot`
  bool is_elsewhere = false;  // the ClerkCore gave up, because the command is for another shard
  // The ids of an attempt that the slot's old owner may or may not have executed. The retry at the
  // new owner uses the same ids. Recorded replies move with the slot, so the new owner can
  // recognize a duplicate.
  struct Attempt {
    std::int64_t session = 0;
    std::uint64_t request = 0;
  };
  std::optional<Attempt> earlier;

  const ShardMap::Shard* shard() const {
    // Follow a redirect only if its shard is in the map: a lagging node may name a removed shard.
    if (const ShardMap::Shard* named = map.find(redirected_to)) return named;
    return slot ? map.owner_of(*slot) : map.find(kHomeShard);
  }
};

}  // namespace holdfast::client
