#pragma once

#include "client/shard_map.hpp"
#include "tools/admin/shard_moves.hpp"
#include "tools/common/environment.hpp"

// The commands of `holdfast shard` that show or change the list of shards. Each prints its result,
// and returns its exit code or throws Failure. A Failure of kind kFailed means that the store is
// unchanged. The parameter `store` may be connected to any shard of the store.
namespace holdfast::tools {

int show_shards(Environment& environment, Cluster& store, bool json, Duration timeout);

// The login for a cluster that was restored from a backup. Until the cluster has joined the store,
// it has the backup's ACL users, so the store's login may not work there.
struct OtherLogin {
  std::string user = {};
  std::string password = {};
};

struct Addition {
  std::vector<Address> addresses;  // client addresses of the new shard's nodes
  bool rebalances = true;
  // Add the shard despite these two obstacles:
  // - Clients have sent cross-slot requests, which a sharded store would refuse.
  // - The new shard was restored from a different backup than the other shards.
  bool is_forced = false;
  OtherLogin login = {};
};
int add_shard(Environment& environment, Cluster& store, const Addition& addition,
              const MoveOptions& options);

struct Replacement {
  // The nodes of the cluster that takes the lost shard's place. That cluster may be restored from a
  // backup, be empty, or run on old data folders.
  std::vector<Address> addresses;
  bool accepts_loss = false;
  bool is_forced = false;  // proceed even if other shards are down too
  OtherLogin login = {};
};
int replace_shard(Environment& environment, Cluster& store, const Replacement& replacement,
                  Duration timeout);

int remove_shard(Environment& environment, Cluster& store, ShardId shard,
                 const MoveOptions& options);

}  // namespace holdfast::tools
