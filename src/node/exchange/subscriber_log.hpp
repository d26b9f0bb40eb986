#pragma once

#include <span>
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
  SubscriberLog(Context& node, frontend::Subscriptions& own) : node_(node), own_(own) {}

  // Submits the changes so far, so that a script that is submitted next counts them.
  void submit_changes();
  // Returns true if it has submitted a write.
  bool end_turn(Instant now);
  Instant next_deadline() const;
  void completed(std::span<const replica::Completion> completions);

 private:
  bool may_write() const;
  void repair(Instant now);
  void submit_counts(const frontend::Subscriptions::Changes& names);
  void submit(NodeId node, const std::vector<std::string>& counts);

  Context& node_;
  frontend::Subscriptions& own_;
  std::size_t under_way_ = 0;
  std::uint64_t last_request_ = 0;
  Instant next_repair_;
  Instant paced_until_;  // when the writes so far would have been made at the lasting pace
};

}  // namespace holdfast::node
