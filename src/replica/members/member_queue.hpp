#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "raft/core.hpp"
#include "replica/core/types.hpp"

namespace holdfast::replica {

// A change of the membership that an operator or a joining node requests. Repeating a request does
// no harm.
struct MemberRequest {
  enum class Kind : std::uint8_t {
    kAdd,         // adds a learner, which becomes a voter by itself when it has caught up
    kAddLearner,  // adds a learner that stays a learner
    kPromote,     // makes a learner a voter when it has caught up
    kRemove,
    kReplace,  // like kAdd; `replaces` is removed in the step that makes the new node a voter
    kMove,     // changes a member's address
    // A node with an empty data folder requests this for itself. If it was a voter with another
    // folder, whose data is lost, it loses its vote first. The request is complete as soon as the
    // node is a learner with the new folder. The reply is an array: the term, the leader's id and
    // its commit index. The node must start with these; see node::Joiner.
    kJoin,
  };
  Kind kind = Kind::kAdd;
  NodeId node;
  std::string address;          // where peers reach the node; not for kPromote and kRemove
  NodeId replaces;              // only for kReplace
  std::uint64_t directory = 0;  // the id of the node's data folder; needed if it becomes a member
  bool stays_learner = false;   // only for kJoin; otherwise the node becomes a voter by itself
};

// The membership changes that clients requested from this node. Only a leader makes them, one at a
// time. A request that waits for a learner to catch up does not block the requests behind it: the
// learner may never answer, and its removal may be the next request. Each request is completed when
// its change is committed, or when the change turns out to be impossible.
class MemberQueue {
 public:
  explicit MemberQueue(const Config& config) : config_(config) {}

  void add(Instant now, RequestKey key, MemberRequest request);
  // Starts and completes what is possible now.
  void step(Instant now, raft::Core& core);
  // These learners are not promoted for now; see LearnerCheck::find_unfit().
  void set_unfit(raft::Core& core, std::map<NodeId, std::string> learners);
  // The client's requests are still executed, but their replies are dropped.
  void forget_client(std::uint64_t client);
  // The node has connected, and has this data folder. A request to add the node waits for that.
  void node_connected(NodeId node, std::uint64_t directory);

  Instant next_deadline() const;  // Instant::max() if no request is waiting
  std::vector<Completion> take_completions() { return std::exchange(completions_, {}); }

 private:
  struct Waiting {
    RequestKey key;
    MemberRequest request;
    Instant deadline;
    bool is_begun = false;      // the log may contain a part of the change
    raft::Position proof = {};  // see has_proved_leadership(); index zero if there is none
  };
  // Returns nothing while the request has to wait. `may_change` becomes false when a request tries
  // to change the membership, because a step makes one change at most.
  std::optional<kv::Reply> try_to_finish(Instant now, raft::Core& core, Waiting& waiting,
                                         bool& may_change);
  static bool has_proved_leadership(raft::Core& core, Waiting& waiting);
  kv::Reply timeout_reply(const raft::Core& core, const Waiting& waiting) const;

  const Config& config_;
  std::vector<Waiting> waiting_;
  std::set<NodeId> rejoining_;  // the nodes of waiting kJoin requests, as of this step
  std::map<NodeId, std::string> unfit_;
  std::vector<Completion> completions_;
};

}  // namespace holdfast::replica
