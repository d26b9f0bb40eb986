#pragma once

#include "client/shard_map.hpp"
#include "tools/admin/shard_moves.hpp"
#include "tools/common/environment.hpp"

// The commands of `holdfast shard` that show or change the list of shards. Each prints its result,
// and returns its exit code or throws Failure. The kind kFailed means that the store is unchanged.
// `store` leads to any shard.
namespace holdfast::tools {

int show_shards(Environment& environment, Cluster& store, bool json, Duration timeout);

// The login for a restored cluster, which has its backup's ACL users until it gets the store's.
struct OtherLogin {
  std::string user = {};
  std::string password = {};
};

struct Addition {
  std::vector<Address> addresses;  // client addresses of the new shard's nodes
  bool rebalances = true;
  bool is_forced = false;  // add it even if requests have spanned slots, or the backups differ
  OtherLogin login = {};
};
int add_shard(Environment& environment, Cluster& store, const Addition& addition,
              const MoveOptions& options);

struct Replacement {
  std::vector<Address> addresses;  // the new cluster: restored, empty or on old folders
  bool accepts_loss = false;
  bool is_forced = false;  // proceed even if other shards are down too
  OtherLogin login = {};
};
int replace_shard(Environment& environment, Cluster& store, const Replacement& replacement,
                  Duration timeout);

int remove_shard(Environment& environment, Cluster& store, ShardId shard,
                 const MoveOptions& options);

}  // namespace holdfast::tools
