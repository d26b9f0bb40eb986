#pragma once

#include <string>
#include <vector>

#include "frontend/shared/subscriptions.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Keeps this node's counts in the replicated kv::Subscribers equal to its clients' subscriptions,
// by background writes. On the leader, it also removes the counts of nodes that are gone.
//
// Writes set absolute counts, so they are idempotent. If none is in flight and the digests of the
// local and the replicated counts differ, all counts are written again. That covers a failed write,
// a restart, and a leader that took this node for dead.
class SubscriberLog {
 public:
  SubscriberLog(Context& node, frontend::Subscriptions& own);

  // Submits the pending changes now, so that a script submitted next sees the new counts.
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
  Instant paced_until_;  // for the rate limit: each write advances it by kLastingPace
};

}  // namespace holdfast::node
