#pragma once

#include "node/compat/guests.hpp"
#include "node/compat/shard_messages.hpp"
#include "node/compat/shard_tunnels.hpp"

namespace holdfast::node {

// The forwarding of release 0.4.0, by which a store of that release upgrades node by node. A node
// uses it while Context::uses_relays is set, and serves others that do. Nothing is added to this
// room. See Shards for the functions.
class Relays {
 public:
  Relays(Context& node, Clients& clients, ShardLinks& links)
      : node_(node),
        messages_(node, clients, links),
        tunnels_(node, clients, links),
        guests_(node, clients, links) {}

  void introduced(const wire::Hello& hello) {
    messages_.note_cluster(shard_of(hello.from), hello.cluster);
  }
  void receive(NodeId from, const wire::Report& report);
  void note_report(NodeId from, const ShardReport& report);
  void lost(NodeId peer);
  void note(std::span<const replica::Notice> notices) { messages_.note(notices); }
  void end_turn(Instant now);
  void flush(Instant now);
  Instant next_deadline() const { return tunnels_.next_deadline(); }

  ShardTunnels& tunnels() { return tunnels_; }

 private:
  Context& node_;
  ShardMessages messages_;
  ShardTunnels tunnels_;
  Guests guests_;
};

}  // namespace holdfast::node
