#pragma once

#include <map>

#include "client/shard_map.hpp"
#include "tools/common/environment.hpp"

// The commands of `holdfast shard`. Each prints its result, and returns its exit code or throws
// Failure. `store` leads to any shard.
namespace holdfast::tools {

struct MoveOptions {
  Duration timeout = std::chrono::minutes(1);  // for a time without progress
  Duration pause_max = std::chrono::milliseconds(100);
  std::uint64_t bytes_per_second = 100 << 20;  // for each shard that sends
};

int show_shards(Environment& environment, Cluster& store, bool json, Duration timeout);

struct Addition {
  std::vector<Address> addresses;  // client addresses of the new shard's nodes
  bool rebalances = true;
  bool is_forced = false;  // although requests have spanned slots
};
int add_shard(Environment& environment, Cluster& store, const Addition& addition,
              const MoveOptions& options);
// The cluster at `addresses` is restored from a backup of a lost shard, or is empty.
int replace_shard(Environment& environment, Cluster& store, const std::vector<Address>& addresses,
                  bool accepts_loss, Duration timeout);

int rebalance_shards(Environment& environment, Cluster& store, const MoveOptions& options);
int move_slots(Environment& environment, Cluster& store, SlotSpan span, ShardId to,
               const MoveOptions& options);
int remove_shard(Environment& environment, Cluster& store, ShardId shard,
                 const MoveOptions& options);
int cancel_moves(Environment& environment, Cluster& store, Duration timeout);

// The slots that each shard is to have.
using Shares = std::map<ShardId, SlotSet>;
// Returns shares whose sizes differ by at most one, with the fewest moves. `leaving` gets none. The
// `pinned` slots stay where they are, as far as their owners' shares allow.
Shares even_shares(const client::ShardMap& map, ShardId leaving = {}, const SlotSet& pinned = {});

}  // namespace holdfast::tools
