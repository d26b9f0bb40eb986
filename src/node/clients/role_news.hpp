#pragma once

#include "node/clients/clients.hpp"

namespace holdfast::node {

// Makes StackExchange.Redis ask for this node's role again when the node has become a master.
// Otherwise the library sends no write here for up to a minute.
//
// 1. The node sends a message on the library's channel.
// 2. The library ignores it while it waits for a dead node, or if it has a prefix for channels. So
//    a moment later, the node closes those of its connections that still take it for a replica, as
//    Redis Sentinel does. It spares a connection as long as that is in use.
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
  // Closes the library's connections that still take this node for a replica. Returns false if one
  // of them was left open because it is in use.
  bool close_misled();

  Clients& clients_;
  bool leads_ = false;
  bool is_cut_off_ = false;
  Instant closes_at_ = Instant::max();
};

}  // namespace holdfast::node
