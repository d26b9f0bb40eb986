#pragma once

#include "node/clients/clients.hpp"

namespace holdfast::node {

// Makes StackExchange.Redis ask for this node's role again when the node has become a master.
// Otherwise the library sends no write here for up to a minute.
//
// 1. The node publishes a message on the library's channel. The library misses this message while
//    waiting for a dead node, or if it is configured with a channel prefix.
// 2. So a moment later, the node closes the library's connections that still take it for a replica,
//    as Redis Sentinel does. A connection that is in use is closed only once it is idle.
//
// The clients of other libraries notice nothing.
class RoleNews {
 public:
  // REQUIRES: `clients` outlives this object.
  explicit RoleNews(Clients& clients) : clients_(clients) {}

  // Must be called before Clients::flush().
  void end_turn(Instant now);
  Instant next_deadline() const { return closes_at_; }

 private:
  void publish(Instant now);
  // Closes the connections of StackExchange.Redis that still take this node for a replica. Returns
  // false if such a connection was in use, and so was left open.
  bool close_misled();

  Clients& clients_;
  bool leads_ = false;
  bool is_cut_off_ = false;
  Instant closes_at_ = Instant::max();
};

}  // namespace holdfast::node
