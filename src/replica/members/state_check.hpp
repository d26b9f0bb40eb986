#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/time.hpp"
#include "raft/membership.hpp"
#include "storage/doubt_file.hpp"
#include "wire/messages.hpp"

namespace holdfast::replica {

// Compares the states of the replicas while they run. At the same entry, healthy replicas have the
// same digest (see kv::StateMachine::digest_to_compare). A replica whose digest differs from that
// of a majority of the voters has a damaged state, for example because its memory is faulty.
//
// A member with another digest is an *opponent*, until it agrees again, leaves the cluster, or is
// outvoted by a majority that agrees with this node. A node with opponents is *in doubt*.
//
// A majority only finds this node damaged at the first checkpoint at which this node does not agree
// with it any more. Later, the others may agree because one of them has copied a damaged state:
//
//  1. The state of node 2 is damaged. Nodes 1 and 2 differ, and node 3 is down.
//  2. Node 3 returns, and gets a snapshot of node 2. Now nodes 2 and 3 agree, but node 1 is right.
//
// So node 3 also takes over the opponents of node 2, and does not vote while it has any.
class StateCheck {
 public:
  // `doubt` is the last result of take_changed_doubt() in an earlier process. This process begins
  // with the state at `snapshot`.
  explicit StateCheck(NodeId self, const std::optional<storage::Doubt>& doubt = {},
                      Index snapshot = {});

  // `node`, which may be this one, has this digest.
  void add(NodeId node, const wire::StateDigest& state, const raft::Membership& membership);
  // `own` is this node's present state, if it has one that can be compared.
  void receive(NodeId peer, const wire::Report& report, std::optional<wire::StateDigest> own,
               const raft::Membership& membership);
  void add_to(wire::Report& report, std::optional<wire::StateDigest> own, bool is_complete) const;
  // The state was replaced by a snapshot that `source` has sent.
  void begin_again(NodeId source);
  // Must be called in each turn. Returns a line for the log if there is a new objection().
  std::optional<std::string> step(Instant now, const raft::Membership& membership);

  bool is_damaged() const { return !healthy_nodes_.empty(); }
  // If this node's state is damaged: the nodes with the right one. Otherwise empty.
  const std::set<NodeId>& healthy_nodes() const { return healthy_nodes_; }
  // A difference has just been seen. The votes usually follow at once, so requests should wait.
  bool awaits_votes() const { return !opponents_.empty() && !is_overdue_ && !is_damaged(); }
  // Whether this node must give no client an answer from its state.
  bool may_be_wrong() const { return is_damaged() || (is_overdue_ && !opponents_.empty()); }
  // Says why may_be_wrong() is true. Otherwise it is empty.
  std::string objection() const;
  // Has a value if the file of the doubt must be written or deleted.
  std::optional<std::optional<storage::Doubt>> take_changed_doubt();

 private:
  using Digests = std::map<NodeId, std::uint64_t>;  // of the nodes that have passed a checkpoint
  struct Peer {
    Index agreed_at;  // the last entry at which it had this node's digest
    bool is_outvoted = false;
    // The peer's last complete report has had these two; see wire::Report.
    Index doubts_since;
    std::vector<NodeId> opponents;
  };

  void compare(Index index, const Digests& digests, const raft::Membership& membership);
  void note_digest(NodeId node, Index index, bool is_equal);
  void forget_former_members(NodeId sender, const raft::Membership& membership);
  std::optional<std::uint64_t> own_digest(Index index) const;

  NodeId self_;
  std::map<Index, Digests> checkpoints_;  // the newest ones, and the one at `differs_since_`
  // The first checkpoint at which another node differed from this one, since a majority last agreed
  // with this node; UINT64_MAX if there is none. Zero if no majority has agreed with it yet.
  Index differs_since_;
  std::map<NodeId, Peer> peers_;
  std::map<NodeId, Index> opponents_;  // each with the first entry at which it differed
  std::optional<Instant> votes_due_;   // is set while there are opponents
  bool is_overdue_ = false;
  bool is_copy_ = false;  // the opponents are those of the node that has sent the state
  std::set<NodeId> healthy_nodes_;
  std::string reported_;                  // the last objection() that step() has seen
  std::optional<storage::Doubt> stored_;  // the contents of the file
};

}  // namespace holdfast::replica
