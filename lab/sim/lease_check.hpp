#pragma once

#include <map>
#include <vector>

#include "replica/core/output.hpp"
#include "sim/monitor.hpp"

namespace holdfast::sim {

// Checks the invariants of lease-based local reads, even when no client is reading. All times are
// simulator times, not those of a node's clock. While a follower considers its lease valid:
//
//  1. it has every entry that is committed,
//  2. a majority of the voters (of both sets, in a joint membership) has promised not to vote, and
//  3. no node has become the leader of a later term.
//
// Monitor checks that the nodes keep their promises not to vote.
class LeaseCheck {
 public:
  explicit LeaseCheck(const Monitor& monitor) : monitor_(monitor) {}

  void process_ended(NodeId id) { leases_.erase(id); }
  // A message may carry its sender's promise not to vote for a while. This records such promises.
  // `lease_end` is the expiry of the lease that the sender holds as a follower.
  void sent(Instant now, const raft::Core& core, Instant lease_end,
            const std::vector<replica::Outgoing>& messages);
  // To be called after Monitor::turn_ended().
  void turn_ended(Instant now, const raft::Core& core, Instant lease_end);

 private:
  struct Lease {
    Term term;
    Index received;
    Instant end;
  };

  void check_promises(const raft::Core& core, Instant lease_end) const;

  const Monitor& monitor_;
  std::map<NodeId, Lease> leases_;
  std::map<NodeId, Instant> promised_until_;
  Index committed_;
  Instant committed_at_;
};

}  // namespace holdfast::sim
