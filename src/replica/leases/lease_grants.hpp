#pragma once

#include <map>
#include <optional>
#include <utility>

#include "raft/core.hpp"
#include "raft/lease_control.hpp"
#include "replica/core/output.hpp"
#include "replica/leases/follower_pace.hpp"

namespace holdfast::replica {

// Manages the read leases that a leader grants to its followers. This class keeps the Raft core
// from committing an entry until every lease holder has it. See docs/internals/local-reads.md.
class LeaseGrants {
 public:
  // The arguments must outlive this object.
  LeaseGrants(raft::Core& core, Output& output) : core_(core), control_(core), output_(output) {}

  // While this is off, no lease is granted, and those that exist are recalled.
  void set_on(bool is_on) { is_on_ = is_on; }
  // REQUIRES: the core leads, and `cluster_ms` is the present cluster time.
  void receive(Instant now, NodeId from, const wire::LeaseRequest& request,
               std::uint64_t cluster_ms);
  // To be called before the core's effects are taken.
  void step(Instant now);
  // When step() must run because a lease expires. Instant::max() unless a commit or a leadership
  // transfer is pending.
  Instant next_deadline() const;

 private:
  // A node id and its process's nonce. A lease must not survive a restart of its holder, because
  // the restart loses the entries that the holder had received but not synced.
  using Holder = std::pair<NodeId, std::uint64_t>;
  struct Lease {
    Duration asked_at{};  // the holder's clock when it sent the last request that was granted
    Instant end;
    Index received;
    bool is_recalled = false;
  };

  void notice_term();
  bool has_lease(NodeId node) const;
  bool may_hold(Instant now, NodeId node) const;
  Duration usual_round_trip(Instant now) const;
  Duration grant(Instant now, const Holder& holder, const wire::LeaseRequest& request);
  void limit_commits();
  void check_invariants() const;

  const raft::Core& core_;
  raft::LeaseControl control_;
  Output& output_;
  bool is_on_ = false;
  Term term_;  // the term that leases_ and paces_ belong to; zero unless this node leads
  std::map<Holder, Lease> leases_;
  std::map<NodeId, FollowerPace> paces_;
  // The highest commit index that the last call of limit_commits() allows; nullopt without leases.
  std::optional<Index> commit_max_;
};

}  // namespace holdfast::replica
