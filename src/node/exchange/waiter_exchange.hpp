#pragma once

#include <set>

#include "frontend/shared/waiters.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Tells the other members which places this node's waiting clients have, and tells
// frontend::Waiters about theirs. It also announces the elements that this node's writes add for
// their clients. Only fairness and speed depend on these messages: the log decides who gets an
// element.
class WaiterExchange {
 public:
  WaiterExchange(Context& node, frontend::Waiters& waiters) : node_(node), waiters_(waiters) {
    waiters.set_node(node.options.id);
  }

  void receive(NodeId from, const wire::Waiters& message);
  void write_submitted(const kv::Call& call) { waiters_.expect(call); }
  // Sends this node's announcements, and tells frontend::Waiters about those of others. A try must
  // not overtake its push, so this does nothing while writes wait here to be forwarded or proposed.
  void pass_on_announcements();
  // Messages to the peer may have been lost.
  void link_reset(NodeId peer) { informed_.erase(peer); }
  void end_turn(Instant now);
  Instant next_deadline() const { return waiters_.has_news() ? quiet_until_ : Instant::max(); }

 private:
  Payload encode(const std::set<kv::Awaited>& keys) const;

  Context& node_;
  frontend::Waiters& waiters_;
  std::set<NodeId> informed_;  // peers that have been sent all places, and need only the changes
  std::set<NodeId> heard_;     // peers whose places may be known here
  frontend::Waiters::Announcements received_;  // but not passed on yet
  Instant quiet_until_;
};

}  // namespace holdfast::node
