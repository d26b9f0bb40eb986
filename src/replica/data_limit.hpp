#pragma once

#include <cstdint>
#include <map>

#include "base/time.hpp"
#include "kv/core/memory_budget.hpp"
#include "kv/machine/state_machine.hpp"
#include "raft/core.hpp"
#include "replica/types.hpp"

namespace holdfast::replica {

// Turns a node's memory limits into budgets for its writes and for eviction.
//
// Without maxmemory-policy, `maxmemory` limits the heap. With a policy, the estimated size of the
// data is limited instead, to share_of(maxmemory). That way, growing buffers never cause evictions;
// they have their own limits. All nodes hold the same data, so the lowest limit of any voter
// applies.
class DataLimit {
 public:
  // The arguments must outlive this object.
  DataLimit(const kv::StateMachine& machine, const raft::Core& core)
      : machine_(machine), core_(core) {}

  static std::uint64_t share_of(std::uint64_t maxmemory) { return maxmemory - maxmemory / 32; }

  void set_limits(Instant now, const MemoryLimits& limits);
  // Returns the budget for writes of this node's clients. Keys that can be evicted count as free.
  kv::MemoryBudget budget_for_writes(std::uint64_t heap_bytes);
  void set_peer(Instant now, NodeId peer, std::uint64_t bytes) { peers_[peer] = {bytes, now}; }

  // own_bytes() is this node's limit on the size of the data. smallest_bytes() is the lowest such
  // limit among this node and the voters. Zero means that there is no limit.
  std::uint64_t own_bytes() const;
  std::uint64_t smallest_bytes() const;

 private:
  struct MemberLimit {
    std::uint64_t bytes = 0;
    Instant at;
  };

  const kv::StateMachine& machine_;
  const raft::Core& core_;
  MemoryLimits limits_;
  std::map<NodeId, MemberLimit> peers_;
};

}  // namespace holdfast::replica
