#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "kv/machine/state_machine.hpp"
#include "raft/core.hpp"
#include "wire/messages.hpp"

namespace holdfast::replica {

// With data tiering, finds the learners that must not become voters. The smallest voter limits the
// data, so one that is too small for it would make all nodes evict keys or refuse writes.
class LearnerCheck {
 public:
  // The references must outlive this object. For `would_evict_for`, see DataLimit.
  LearnerCheck(const raft::Core& core, const kv::StateMachine& machine,
               std::function<bool(NodeId)> would_evict_for)
      : core_(core), machine_(machine), would_evict_for_(std::move(would_evict_for)) {}

  // A learner can't write its room to the log before it has joined, so each node also reports it.
  static void add_to(wire::Report& report, const kv::MemberRoom& own);
  void receive(NodeId peer, const wire::Report& report);
  // Returns those learners, each with a clause that says why. The clause is empty if the learner
  // has not reported its room yet.
  std::map<NodeId, std::string> find_unfit() const;

 private:
  std::string shortage_of(NodeId learner, const kv::MemberRoom& room) const;

  const raft::Core& core_;
  const kv::StateMachine& machine_;
  std::function<bool(NodeId)> would_evict_for_;
  std::map<NodeId, kv::MemberRoom> rooms_;
};

}  // namespace holdfast::replica
