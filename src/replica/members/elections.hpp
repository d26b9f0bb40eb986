#pragma once

#include "raft/core.hpp"
#include "replica/members/member_disks.hpp"

namespace holdfast::replica {

// The ways in which the caller of a Replica may influence who leads.
class Elections {
 public:
  // The arguments must outlive this object.
  Elections(raft::Core& core, const MemberDisks& disks) : core_(core), disks_(disks) {}

  // False if too few disks could store the votes for another leader.
  bool are_possible() const { return !disks_.block_commits(); }
  // Starts to transfer leadership to `target`, or to the follower with the longest log if `target`
  // is zero. False if this node is not the leader, the target can't become one, or no election is
  // possible. The transfer succeeds or is given up within an election timeout.
  bool transfer_leadership(Instant now, NodeId target = {}) {
    return are_possible() && core_.transfer(now, target);
  }
  // See the functions of raft::Core.
  void begin_cluster(Instant now, const raft::Membership& first) {
    core_.begin_cluster(now, first);
  }
  void hold_back(Instant now, bool holds) { core_.hold_back(now, holds); }
  void accept_loss(Instant now) { core_.accept_loss(now); }

 private:
  raft::Core& core_;
  const MemberDisks& disks_;
};

}  // namespace holdfast::replica
