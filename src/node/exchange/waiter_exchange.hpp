#pragma once

#include <set>

#include "frontend/shared/waiters.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Exchanges two kinds of messages with the other members, for frontend::Waiters:
// - The queue positions ("places") of blocked clients.
// - Announcements that a write is about to push elements to a key on which a peer's client waits.
//
// Only fairness and speed depend on these messages: the log decides who gets an element.
class WaiterExchange {
 public:
  WaiterExchange(Context& node, frontend::Waiters& waiters) : node_(node), waiters_(waiters) {
    waiters.set_node(node.options.id);
  }

  void receive(NodeId from, const wire::Waiters& message);
  void write_submitted(const kv::Call& call) { waiters_.expect(call); }
  // Sends this node's announcements, and hands the received announcements to frontend::Waiters. An
  // announcement triggers a blocked client's pop, which must not reach the log before the announced
  // push. So this function does nothing while this node still has writes to forward or propose.
  void pass_on_announcements();
  // Messages to the peer may have been lost, so it will be sent all queue positions again.
  void link_reset(NodeId peer) { informed_.erase(peer); }
  void end_turn(Instant now);
  Instant next_deadline() const { return waiters_.has_news() ? quiet_until_ : Instant::max(); }

 private:
  Payload encode(const std::set<kv::Awaited>& keys) const;

  Context& node_;
  frontend::Waiters& waiters_;
  std::set<NodeId> informed_;  // peers that were sent all queue positions, and need only changes
  std::set<NodeId> heard_;     // peers whose queue positions may be stored here
  frontend::Waiters::Announcements received_;  // not yet passed to waiters_
  Instant quiet_until_;
};

}  // namespace holdfast::node
