#pragma once

#include "tools/admin/shard_shares.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::tools {

// The memory used by each slot and available at each shard, for checking a plan before it starts.
class ShardSizes {
 public:
  // Asks each shard for SHARD SIZES. If that fails, falls back to the shard's row in `moves` (the
  // reply to SHARD MOVES), and assumes that the shard's slots are equally large.
  ShardSizes(Environment& environment, Cluster& entry, client::ShardMap map,
             const std::vector<Fields>& moves);

  // Adds the free memory of a cluster that is about to become `shard`.
  void add_newcomer(ShardId shard, Cluster& cluster);

  const StoreBytes& bytes() const { return bytes_; }
  // Says which shard has not told its sizes, and why. Empty if all have.
  const std::string& doubt() const { return doubt_; }

  // Says which shard lacks the memory or the disk for its slots, and what to do. Empty if
  // everything fits.
  std::string lack_of_room(const Shares& shares, bool may_evict) const;
  // Returns text that lists the planned moves, with a table of the shards before and after them.
  std::string describe(const Shares& shares) const;

 private:
  enum class Measure : std::uint8_t { kMemory, kPinned, kDisk };

  void take_slots(const client::ShardMap::Shard& shard, const Fields& told);
  SlotSet slots_before(ShardId shard) const;
  SlotSet slots_after(ShardId shard, const Shares& shares) const;
  std::uint64_t room_needed(ShardId to, const Shares& shares, bool may_evict,
                            Measure measure) const;

  client::ShardMap map_;
  StoreBytes bytes_;
  StoreBytes pinned_;               // the part of bytes_ that data tiering can't move to the disk
  StoreBytes on_disk_;              // with data tiering
  std::map<ShardId, Fields> told_;  // the sizes reported by each shard that is up
  std::string doubt_;
};

}  // namespace holdfast::tools
