#pragma once

#include <string>
#include <vector>

#include "frontend/shared/subscriptions.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Replicates how many of this node's clients subscribe to each channel and pattern. Background
// writes store these counts in kv::Subscribers. The leader also removes the counts of nodes that
// are gone.
//
// Writes set absolute counts, so they are idempotent. While no write is in flight, the local and
// the replicated counts should have the same digest. If not, all counts are written again. This
// repairs them after a failed write, a restart, or a leader that took this node for dead.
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
  // Limits the rate of writes. Each write in end_turn() adds kLastingPace to paced_until_. The next
  // write waits while paced_until_ is more than kBurstWrites * kLastingPace ahead of now.
  Instant paced_until_;
};

}  // namespace holdfast::node
