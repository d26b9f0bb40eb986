#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "raft/core.hpp"
#include "storage/disk/disk_reserve.hpp"
#include "wire/messages.hpp"

namespace holdfast::replica {

// Knows the state of each member's disk, including this node's, and from that whether a quorum can
// store log entries. The members exchange these states in their reports.
class MemberDisks {
 public:
  // REQUIRES: the core outlives this object.
  explicit MemberDisks(const raft::Core& core) : core_(core) {}

  void set_own_room(storage::DiskRoom room) { own_room_ = room; }
  void set_unreachable(std::set<NodeId> peers) { unreachable_ = std::move(peers); }
  // A report of a full disk or of lost files expires unless the peer repeats it.
  void receive(Instant now, NodeId peer, const wire::Report& report);
  void add_to(wire::Report& report, bool is_complete);  // see Replica::take_report()
  // Must be called in each turn.
  void step(Instant now);

  storage::DiskRoom own_room() const { return own_room_; }
  storage::DiskRoom room_of(NodeId node) const;
  bool has_room(NodeId node) const { return room_of(node) == storage::DiskRoom::kEnough; }
  // Whether the node can write its log. A full disk may still have its reserve.
  bool can_write(NodeId node) const;
  bool all_have_room() const { return own_room_ == storage::DiskRoom::kEnough && peers_.empty(); }
  bool has_quorum_with_room() const;
  bool has_voter_with(storage::DiskRoom room) const;
  // Whether some voters can't write, and the others that are up form no quorum. No entry can then
  // be committed, and no leader elected, because votes must be stored too.
  bool block_commits() const;
  // Returns a peer that can write and reaches a quorum that can, or zero if there is none.
  NodeId find_better_leader() const;

  // Returns a clause such as "the disk of node 2 is full". REQUIRES: !has_room(node).
  std::string trouble_of(NodeId node) const;
  // Returns such a clause for each voter that lacks room or is down.
  std::string troubles() const;

 private:
  struct Trouble {
    storage::DiskRoom room = storage::DiskRoom::kEnough;
    Instant until;
  };
  bool is_down(NodeId node, NodeId observer) const;
  // The leader is the observer here, because only its links matter for a commit.
  bool is_down(NodeId node) const;

  const raft::Core& core_;
  storage::DiskRoom own_room_ = storage::DiskRoom::kEnough;
  storage::DiskRoom reported_room_ = storage::DiskRoom::kEnough;
  std::map<NodeId, Trouble> peers_;
  std::set<NodeId> unreachable_;
  std::map<NodeId, std::vector<NodeId>> down_at_;  // the members that each member does not hear
};

}  // namespace holdfast::replica
