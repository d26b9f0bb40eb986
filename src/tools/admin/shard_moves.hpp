#pragma once

#include "tools/admin/shard_shares.hpp"
#include "tools/common/environment.hpp"

// The commands of `holdfast shard` that move slots. They only submit a plan, and watch the shards
// carry it out. Each prints its result or throws Failure. The parameter `store` may be connected to
// any shard of the store.
namespace holdfast::tools {

struct MoveOptions {
  Duration timeout = std::chrono::minutes(1);  // maximum time without progress
  Duration pause_max = std::chrono::milliseconds(100);
  std::uint64_t bytes_per_second = 100 << 20;  // for each shard that sends
  bool may_evict = false;
  bool is_dry_run = false;    // the plan is only shown and checked
  bool is_by_memory = false;  // rebalance_shards() evens out memory instead of slot counts
};

// These return the exit code.
int rebalance_shards(Environment& environment, Cluster& store, const MoveOptions& options);
int move_slots(Environment& environment, Cluster& store, SlotSpan span, ShardId to,
               const MoveOptions& options);
int cancel_moves(Environment& environment, Cluster& store, Duration timeout);

// Throws Failure if `newcomer`, which is about to become `shard`, lacks the memory for its slots.
void check_share(Environment& environment, Cluster& store, Cluster& newcomer, ShardId shard,
                 const MoveOptions& options);
// Moves an even share of the slots to the new `shard`. A dry run also works before that shard has
// joined the store.
void give_share(Environment& environment, Cluster& store, ShardId shard,
                const MoveOptions& options);
// Waits until the slots that the current plan assigns to `shard` have arrived. Starts no new moves.
void await_share(Environment& environment, Cluster& store, ShardId shard,
                 const MoveOptions& options);
// Moves all slots off the shard, and returns when it owns none and none are planned for it.
// REQUIRES: `shard` is not the home shard (shard 1).
void drain_shard(Environment& environment, Cluster& store, ShardId shard,
                 const MoveOptions& options);

}  // namespace holdfast::tools
