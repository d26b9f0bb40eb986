#pragma once

#include <cstdint>
#include <map>

#include "base/time.hpp"
#include "kv/core/memory_budget.hpp"
#include "kv/machine/state_machine.hpp"
#include "raft/core.hpp"
#include "replica/core/types.hpp"

namespace holdfast::replica {

// Turns a node's memory limits into budgets for its writes and for eviction.
//
// Without maxmemory-policy, `maxmemory` limits the heap. With a policy, the estimated size of the
// data is limited instead, to share_of(maxmemory). That way, growing buffers never cause evictions;
// they have their own limits. All nodes hold the same data, so the lowest limit of any voter
// applies. A limit that nobody has set is treated as if there were no policy, and the other members
// never hear of it.
//
// With data tiering, the limits concern only the memory that cooling can't free. They leave an
// eighth of `maxmemory` for the values in use.
class DataLimit {
 public:
  // The arguments must outlive this object.
  DataLimit(const kv::StateMachine& machine, const raft::Core& core)
      : machine_(machine), core_(core) {}

  static std::uint64_t share_of(std::uint64_t maxmemory) { return maxmemory - maxmemory / 32; }

  void set_limits(Instant now, const MemoryLimits& limits);
  // Returns the budget for writes of this node's clients. Keys that can be evicted count as free.
  kv::MemoryBudget budget_for_writes(std::uint64_t heap_bytes);
  // Returns how much writes may still add before they get OOM, or UINT64_MAX if there is no limit.
  std::uint64_t room_bytes(std::uint64_t heap_bytes) const;
  // While values can't be written to the disk, all values in memory count against the limits.
  void set_can_cool(bool can_cool) { can_cool_ = can_cool; }
  // The estimate of the data's memory that own_bytes() limits.
  std::uint64_t pinned_bytes() const { return pinned_part_of(machine_.memory()); }
  // The same without the values that only a failing disk keeps in memory. Eviction can't be undone,
  // so it follows this.
  std::uint64_t lasting_pinned_bytes() const;
  // With data tiering, writes are refused if pinned_bytes() would exceed this.
  std::uint64_t pinned_bytes_max() const { return limits_.maxmemory - kept_free_bytes(); }
  kv::MemberRoom room(const DiskBytes& disk, std::uint64_t snapshot_log_bytes) const;
  void set_peer(Instant now, NodeId peer, std::uint64_t bytes) { peers_[peer] = {bytes, now}; }

  // own_bytes() is this node's limit on the size of the data. smallest_bytes() is the lowest such
  // limit among this node and the voters. Zero means that there is no limit.
  std::uint64_t own_bytes() const;
  std::uint64_t smallest_bytes() const;
  // Whether keys would be evicted if this peer became a voter.
  bool would_evict_for(NodeId peer) const;

 private:
  struct MemberLimit {
    std::uint64_t bytes = 0;
    Instant at;
  };

  std::uint64_t pinned_part_of(std::uint64_t bytes) const;
  std::uint64_t kept_free_bytes() const;
  kv::MemoryBudget current_budget(std::uint64_t heap_bytes) const;
  kv::MemoryBudget tiered_budget(std::uint64_t heap_bytes) const;

  const kv::StateMachine& machine_;
  const raft::Core& core_;
  MemoryLimits limits_;
  bool can_cool_ = true;
  // The footprint from which the reserves of a full store are measured; see budget_for_writes().
  std::uint64_t full_at_ = UINT64_MAX;
  std::map<NodeId, MemberLimit> peers_;
};

}  // namespace holdfast::replica
