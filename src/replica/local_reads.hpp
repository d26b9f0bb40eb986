#pragma once

#include <cstdint>
#include <optional>

#include "replica/cluster_clock.hpp"
#include "replica/held_lease.hpp"
#include "replica/lease_grants.hpp"
#include "replica/read_queue.hpp"
#include "replica/unapplied_writes.hpp"

namespace holdfast::replica {

// Decides which reads this node may answer without asking another one, with `read-mode local`. See
// docs/internals/local-reads.md.
class LocalReads {
 public:
  // The references must outlive this object. `nonce` is that of the Replica.
  LocalReads(raft::Core& core, const kv::StateMachine& machine, ClusterClock& clock, Output& output,
             std::uint64_t nonce);

  void set_leader_lease(bool is_on) { has_leader_lease_ = is_on; }  // `read-mode lease`
  void stop() { is_stopping_ = true; }  // returns the lease, so that no write waits for its end

  void heartbeat_arrived() { held_.heartbeat_arrived(); }
  void receive(Instant now, NodeId from, const wire::LeaseRequest& request);
  void receive(Instant now, NodeId from, const wire::LeaseGrant& grant) {
    held_.receive(now, from, grant);
  }
  // To be called before and after the core's effects are taken.
  void before_effects(Instant now);
  void after_effects(Instant now) { held_.step(now); }
  Instant next_deadline() const { return grants_.next_deadline(); }

  bool is_on() const { return machine_.request_limits().reads_locally; }
  // Whether this node should have a lease for local reads now.
  bool wants_lease() const;
  // Whether this node may answer reads by a lease. Its thread must then not wait for the
  // disk, because reads and receipts would wait too.
  bool uses_lease() const { return is_on() || (has_leader_lease_ && core_.is_leader()); }
  // Returns what this node's lease proves at this moment; nullopt without a lease for local reads.
  std::optional<Freshness> freshness(Instant now);
  // If the present state and all later ones give a linearizable reply to this read, returns the
  // cluster time for it. `is_barrier`: its client also relies on the state having all committed
  // entries. REQUIRES: the clock showed `now` after the read had arrived.
  std::optional<std::uint64_t> admit(Instant now, const kv::Call& read, bool is_barrier);

  // The cluster time of the last read that was admitted while this node had applied all entries.
  std::uint64_t complete_at_ms() const { return complete_in_ == core_.term() ? complete_ms_ : 0; }

  const HeldLease& held() const { return held_; }
  Instant lease_end() const { return core_.is_leader() ? core_.lease_end() : held_.end(); }
  // Whether this follower should learn of commits at once, because they may end a conflict.
  bool is_in_use(Instant now) const { return now < used_until_; }

 private:
  raft::Core& core_;
  const kv::StateMachine& machine_;
  ClusterClock& clock_;
  LeaseGrants grants_;
  HeldLease held_;
  UnappliedWrites unapplied_;
  bool has_leader_lease_;
  bool is_stopping_ = false;
  Instant used_until_;
  Term complete_in_;
  std::uint64_t complete_ms_ = 0;
};

}  // namespace holdfast::replica
