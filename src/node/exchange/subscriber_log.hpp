#pragma once

#include <string>
#include <vector>

#include "frontend/shared/subscriptions.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Keeps this node's part of kv::Subscribers equal to the subscriptions of its clients, by writes
// for which no client waits. On the leader, it also removes the parts of nodes that are gone.
//
// A write sets counts to their present values, so it may be lost or repeated. When all writes have
// ended and the digests of the two sides still differ, all counts are written again. That covers a
// failed write, a restart, and a leader that took this node for dead.
class SubscriberLog {
 public:
  SubscriberLog(Context& node, frontend::Subscriptions& own);

  // Submits the changes so far, so that a script that is submitted next counts them.
  void submit_changes();
  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  void repair();
  void submit_counts(const frontend::Subscriptions::Changes& names);
  void submit(NodeId node, std::vector<std::string> counts);

  Context& node_;
  frontend::Subscriptions& own_;
  OwnWrites::TopicId topic_;
  Instant paced_until_;  // when the writes so far would have been made at the lasting pace
};

}  // namespace holdfast::node
