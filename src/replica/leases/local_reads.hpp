#pragma once

#include <cstdint>
#include <optional>

#include "raft/lease_control.hpp"
#include "replica/leases/held_lease.hpp"
#include "replica/leases/lease_grants.hpp"
#include "replica/leases/unapplied_writes.hpp"
#include "replica/reads/read_queue.hpp"
#include "replica/time/cluster_clock.hpp"

namespace holdfast::replica {

// Implements `read-mode local`: decides which reads this node may answer without asking another
// node. See docs/internals/local-reads.md.
class LocalReads {
 public:
  // The references must outlive this object. `nonce` is the Replica's nonce, which distinguishes
  // this process from earlier runs of the node.
  LocalReads(raft::Core& core, const kv::StateMachine& machine, ClusterClock& clock, Output& output,
             std::uint64_t nonce);

  void set_leader_lease(bool is_on) { has_leader_lease_ = is_on; }  // on with `read-mode lease`
  // Makes this node give its lease back, so that writes need not wait for the lease to expire.
  void stop() { is_stopping_ = true; }

  void heartbeat_arrived() { held_.heartbeat_arrived(); }
  void receive(Instant now, NodeId from, const wire::LeaseRequest& request);
  void receive(Instant now, NodeId from, const wire::LeaseGrant& grant) {
    held_.receive(now, from, grant);
  }
  // To be called before and after the core's effects are taken. `can_elect` says whether the disks
  // could store the votes of a new term.
  void before_effects(Instant now, bool can_elect);
  void after_effects(Instant now) { held_.step(now); }
  Instant next_deadline() const { return grants_.next_deadline(); }

  bool is_on() const { return machine_.request_limits().reads_locally; }
  // Whether this node should have a lease for local reads now.
  bool wants_lease() const;
  // Whether this node may answer reads under a lease. If so, the node's thread must not block on
  // the disk. Blocking would delay those reads, and also the acknowledgements of received entries.
  bool uses_lease() const { return is_on() || (has_leader_lease_ && core_.is_leader()); }
  // Returns the index and cluster time that an up-to-date read must reflect, according to this
  // node's lease. Returns nullopt without a lease for local reads.
  std::optional<Freshness> freshness(Instant now);
  // Decides whether this node can answer `read` linearizably from its own state. If so, returns the
  // cluster time at which to execute it. The decision stays valid if the read is executed later.
  // With `is_barrier`, this node must also have applied all committed entries.
  // REQUIRES: `now` was taken after the read arrived.
  std::optional<std::uint64_t> admit(Instant now, const kv::Call& read, bool is_barrier);

  // The cluster time of the last read that was admitted while this node had applied all entries.
  std::uint64_t complete_at_ms() const { return complete_in_ == core_.term() ? complete_ms_ : 0; }

  const HeldLease& held() const { return held_; }
  Instant lease_end() const {
    return core_.is_leader() ? raft::LeaseControl(core_).lease_end() : held_.end();
  }
  // Whether this follower has had local reads recently. If so, the follower should learn of commits
  // at once, because it can't read a key locally while a write to that key is unapplied.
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
