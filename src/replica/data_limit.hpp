#pragma once

#include <cstdint>
#include <map>

#include "base/time.hpp"
#include "kv/core/memory_budget.hpp"
#include "kv/machine/state_machine.hpp"

namespace holdfast::replica {

// Turns `maxmemory` into a limit for the data while maxmemory-policy is set.
//
// The heap can't decide directly how much is evicted: a snapshot keeps the victims for a while, so
// evicting would go on until nothing is left. So each node subtracts its overhead from `maxmemory`,
// which is the least memory that it has recently needed besides the data, and at most a half. All
// nodes hold the same data, so the smallest of their limits counts.
class DataLimit {
 public:
  // The argument must outlive this object.
  explicit DataLimit(const kv::StateMachine& machine) : machine_(machine) {}

  // Returns the budget for writes of this node's clients. Keys that can be evicted count as free.
  kv::MemoryBudget set_memory(Instant now, std::uint64_t maxmemory, std::uint64_t used_bytes);
  void set_peer(Instant now, NodeId peer, std::uint64_t bytes) { peers_[peer] = {bytes, now}; }

  std::uint64_t data_bytes() const;  // REQUIRES: maxmemory-policy is set
  // Zero means that there is no limit.
  std::uint64_t own_bytes() const { return own_bytes_; }
  std::uint64_t smallest_bytes() const;

 private:
  struct MemberLimit {
    std::uint64_t bytes = 0;
    Instant at;
  };

  std::uint64_t note_overhead(Instant now, std::uint64_t bytes);

  const kv::StateMachine& machine_;
  std::uint64_t own_bytes_ = 0;
  std::map<NodeId, MemberLimit> peers_;
  // The least overhead in the present period and in the one before it.
  std::uint64_t overhead_ = UINT64_MAX;
  std::uint64_t earlier_overhead_ = UINT64_MAX;
  Instant period_end_;
};

}  // namespace holdfast::replica
