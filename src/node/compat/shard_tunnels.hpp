#pragma once

#include <set>

#include "node/clients/clients.hpp"
#include "node/compat/trunk.hpp"
#include "node/shards/shard_links.hpp"

namespace holdfast::node {

// The near ends of the tunnels of this node's clients, and the knowledge where they must lead. For
// its own shard, the node has a trunk to itself.
class ShardTunnels final : public frontend::Tunnels {
 public:
  ShardTunnels(Context& node, Clients& clients, const ShardLinks& links)
      : node_(node), clients_(clients), links_(links) {}

  frontend::TunnelId open(std::uint64_t client, ShardId shard) override;
  bool is_direct(frontend::TunnelId tunnel) const override;
  void send(frontend::TunnelId tunnel, std::string_view bytes) override {
    put(tunnel, Trunk::Signal::kBytes, bytes);
  }
  void confirm(frontend::TunnelId tunnel, std::size_t bytes) override;
  void end_wait(frontend::TunnelId tunnel, const kv::Reply& reply) override;
  void end_of_input(frontend::TunnelId tunnel) override { put(tunnel, Trunk::Signal::kEndOfInput); }
  void close(frontend::TunnelId tunnel) override;

  void note_links() { look_at_ = {}; }  // ShardLinks has news
  void receive(NodeId from, const Trunk::Frame& frame);
  void forget_client(std::uint64_t client);
  void end_turn(Instant now);
  void take_messages(Instant now, std::vector<replica::Outgoing>& messages);
  Instant next_deadline() const;

 private:
  struct Tunnel {
    std::uint64_t client = 0;
    NodeId peer;
  };

  void put(frontend::TunnelId tunnel, Trunk::Signal signal, std::string_view bytes = {});
  void tell(std::uint64_t client, const frontend::TunnelEvent& event);
  void report(frontend::TunnelEvent event);
  bool is_gone(NodeId peer, const Trunk& trunk) const;
  void give_up(NodeId peer);
  void look_at_shards();

  Context& node_;
  Clients& clients_;
  const ShardLinks& links_;
  std::map<ShardId, NodeId> contacts_;  // of the shards that are up
  bool has_news_ = false;               // for the clients, about these
  Instant look_at_;
  std::map<NodeId, Trunk> trunks_;
  std::map<frontend::TunnelId, Tunnel> tunnels_;
  std::set<std::pair<std::uint64_t, frontend::TunnelId>> by_client_;
  std::uint64_t last_number_ = 0;  // of a tunnel or a trunk
  std::vector<replica::Outgoing> farewells_;
  bool has_output_ = false;
};

}  // namespace holdfast::node
