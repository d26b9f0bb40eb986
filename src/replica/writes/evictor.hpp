#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "kv/state/eviction.hpp"
#include "replica/core/types.hpp"
#include "replica/writes/data_limit.hpp"
#include "wire/messages.hpp"

namespace holdfast::replica {

// Keeps the declared caches within their budgets.
//
// On the leader, it gives the Proposer batches of keys to evict (victims). Eviction starts when a
// cache reaches 90 % of its budget. With maxmemory-policy, it also starts when the data exceeds its
// DataLimit.
//
// A key can be evicted only after its write is applied, so writes could outrun eviction. To prevent
// that, the Evictor limits the bytes that are proposed but not yet applied. It also holds writes
// back while a cache is over budget and growing.
//
// All nodes tell each other their clients' reads, so a new leader knows which keys are in use.
class Evictor {
 public:
  // The arguments must outlive this object.
  Evictor(kv::StateMachine& machine, const raft::Core& core)
      : machine_(machine), limit_(machine, core) {}

  DataLimit& limit() { return limit_; }
  const DataLimit& limit() const { return limit_; }
  void receive(Instant now, NodeId from, const wire::Report& report);
  // Adds more keys to the eviction index. `work` limits the effort in this event-loop turn.
  void end_turn(std::uint64_t work);
  // Tells the other members, through `report`, which cache keys were read here, and this node's
  // data limit. Unless `is_complete` is set, it does so only for new reads or a much lower limit.
  void add_to(wire::Report& report, Instant now, bool is_complete);
  std::vector<CacheStatus> describe() const;

  // The remaining functions are for the leader.
  void forget_proposals();
  // Whether next_batch() should be called soon.
  bool is_due();
  // Returns a kv::Evict batch, which must become the entry at `index`. Empty if none is needed.
  std::string next_batch(Index index);
  // Returns how many bytes of writes may be proposed now. The limit is soft: the Proposer adds
  // whole batches of writes until it is reached.
  std::size_t write_room();
  void proposed_writes(Index index, std::size_t bytes);

 private:
  struct Fill {
    std::uint64_t bytes = 0;
    std::uint64_t target = 0;   // keys are evicted above this size
    std::uint64_t ceiling = 0;  // writes wait above this size; zero means no limit
  };
  struct ProposedWrites {
    Index index;
    std::size_t bytes = 0;
  };
  struct ProposedVictims {
    Index index;
    std::size_t cache = 0;
    std::uint64_t bytes = 0;
  };

  Fill fill_of(const kv::Cache& cache) const;
  std::uint64_t bytes_being_evicted(const kv::Cache& cache) const;
  std::uint64_t bytes_to_evict(const kv::Cache& cache) const;
  void forget_applied();

  kv::StateMachine& machine_;
  DataLimit limit_;
  // writes_ and victims_ describe the entries that are proposed but not yet applied.
  std::deque<ProposedWrites> writes_;
  std::deque<ProposedVictims> victims_;
  std::size_t write_bytes_ = 0;              // the sum over writes_
  std::vector<std::uint64_t> bytes_before_;  // each cache's size at the last proposed write
  std::size_t last_cache_ = 0;               // for evicting from the caches round-robin
  bool found_none_ = false;                  // the last next_batch() found no key to evict
  Instant reported_at_;
  std::uint64_t reported_limit_ = 0;
};

}  // namespace holdfast::replica
