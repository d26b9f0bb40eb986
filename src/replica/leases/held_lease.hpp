#pragma once

#include <cstdint>
#include <vector>

#include "raft/core.hpp"
#include "replica/core/output.hpp"

namespace holdfast::replica {

// The lease that this node has from its leader. While it is valid, this node's log has every entry
// that is committed anywhere. See docs/internals/local-reads.md.
class HeldLease {
 public:
  // `core` and `outbox` must outlive this object. `process` is the Replica's nonce, which
  // distinguishes this process from earlier runs of the node.
  HeldLease(const raft::Core& core, std::vector<Outgoing>& outbox, std::uint64_t process)
      : core_(core), outbox_(outbox), process_(process) {}

  // While this is off, the node asks for no lease, and returns the one that it has.
  void set_on(bool is_on) { is_on_ = is_on; }
  // Makes the next step() request a lease. A granted lease can't outlast the leader's own lease,
  // which the responses to a heartbeat extend. So asking right after a heartbeat gets the longest
  // lease.
  void heartbeat_arrived() { has_heartbeat_ = true; }
  void receive(Instant now, NodeId from, const wire::LeaseGrant& grant);
  // Call this after raft::Core::take_effects().
  void step(Instant now);

  Instant end() const;  // in the past if there is no valid lease
  // Lower and upper bounds on the leader's cluster time. REQUIRES: `now` is before end().
  std::uint64_t earliest_ms(Instant now) const;
  std::uint64_t latest_ms(Instant now) const;

 private:
  struct Tenure {  // the state that is reset in each new term
    Term term;
    wire::LeaseGrant grant = {};  // the newest grant; give_back() sets its `lasts` to zero
    Instant granted_at = {};      // when `grant` arrived
    Instant asked_at = {};
    Instant answered = {};  // when the newest answered request was sent
    Instant returned_at = {};
    Duration round_trip = {};
    Index receipt = {};  // the last index reported to the leader as received
    bool owes_return = false;
  };

  void notice_term();
  void give_back(Instant now);

  const raft::Core& core_;
  std::vector<Outgoing>& outbox_;
  const std::uint64_t process_;
  bool is_on_ = false;
  bool has_heartbeat_ = false;
  Tenure tenure_;
};

}  // namespace holdfast::replica
