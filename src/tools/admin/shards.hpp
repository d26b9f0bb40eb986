#pragma once

#include "client/shard_map.hpp"
#include "tools/common/environment.hpp"

// The commands of `holdfast shard`. Each prints its result, and returns its exit code or throws
// Failure. `store` leads to any shard, and `timeout` is the time for the whole command.
namespace holdfast::tools {

int show_shards(Environment& environment, Cluster& store, bool json, Duration timeout);
// `addresses` are client addresses of the new shard's nodes.
int add_shard(Environment& environment, Cluster& store, const std::vector<Address>& addresses,
              bool rebalances, Duration timeout);
int rebalance_shards(Environment& environment, Cluster& store, Duration timeout);

struct SlotMove {
  std::uint16_t first = 0;
  std::uint16_t last = 0;
  ShardId to;

  bool operator==(const SlotMove&) const = default;
};
int move_slots(Environment& environment, Cluster& store, SlotMove move, Duration timeout);

// The fewest moves after which the shards' numbers of slots differ by at most one.
std::vector<SlotMove> plan_even_shares(const client::ShardMap& map);

}  // namespace holdfast::tools
