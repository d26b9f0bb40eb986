#pragma once

#include "tools/admin/shard_shares.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::tools {

// The memory of each slot and the room of each shard, by which a plan is judged before it begins.
class ShardSizes {
 public:
  // Asks each shard. For one that does not tell, its row of SHARD MOVES in `moves` counts, and its
  // slots are taken to be equally large.
  ShardSizes(Environment& environment, Cluster& entry, client::ShardMap map,
             const std::vector<Fields>& moves);

  // Also counts the room of a cluster that is about to become this shard.
  void add_newcomer(ShardId shard, Cluster& cluster);

  const StoreBytes& bytes() const { return bytes_; }
  // Says which shard has not told its sizes, and why. Empty if all have.
  const std::string& doubt() const { return doubt_; }

  // Says which shard lacks the room for its share, and what helps. Empty if none does.
  std::string lack_of_room(const Shares& shares, bool may_evict) const;
  // The moves, and a table of the shards before and after them.
  std::string describe(const Shares& shares) const;

 private:
  void take_slots(const client::ShardMap::Shard& shard, const Fields& told);
  SlotSet slots_before(ShardId shard) const;
  SlotSet slots_after(ShardId shard, const Shares& shares) const;
  std::uint64_t room_needed(ShardId to, const Shares& shares, bool may_evict) const;

  client::ShardMap map_;
  StoreBytes bytes_;
  std::map<ShardId, Fields> told_;  // of the shards that are up
  std::string doubt_;
};

}  // namespace holdfast::tools
