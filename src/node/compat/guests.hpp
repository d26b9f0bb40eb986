#pragma once

#include "node/clients/clients.hpp"
#include "node/compat/trunk.hpp"
#include "node/shards/shard_links.hpp"

namespace holdfast::node {

// The far ends of the tunnels that lead to this node. Each is the stream of an ordinary Client.
class Guests {
 public:
  Guests(Context& node, Clients& clients, const ShardLinks& links)
      : node_(node), clients_(clients), links_(links) {}

  void receive(NodeId from, const Trunk::Frame& frame);
  void lost(NodeId peer) { give_up(peer); }
  void take_messages(Instant now, std::vector<replica::Outgoing>& messages);

 private:
  class Stream final : public ClientStream {
   public:
    Stream(Trunk& trunk, frontend::TunnelId id, std::vector<frontend::TunnelId>& closed)
        : trunk_(trunk), id_(id), closed_(closed) {}

    bool send(std::string bytes) override;
    // The client's own node limits what it sends.
    void set_reading(bool /*reads*/) override {}
    void read_arrived() override {}
    void end() override { close(Trunk::Signal::kEnded); }
    void abort() override { close(Trunk::Signal::kClose); }
    void confirm(Instant now, std::size_t bytes);

    Client* client = nullptr;  // null when it is closed

   private:
    void close(Trunk::Signal how);

    Trunk& trunk_;
    frontend::TunnelId id_;
    std::vector<frontend::TunnelId>& closed_;
    std::size_t unconfirmed_bytes_ = 0;
  };
  struct Hosted {
    Trunk trunk;
    std::map<frontend::TunnelId, Stream> streams = {};
    std::vector<frontend::TunnelId> closed = {};  // by their clients; are still in `streams`
  };

  void follow(Hosted& hosted, frontend::TunnelId tunnel, Trunk::Signal signal,
              std::string_view bytes);
  void give_up(NodeId peer);

  Context& node_;
  Clients& clients_;
  const ShardLinks& links_;
  std::map<NodeId, Hosted> hosted_;
  // The newest trunk of each process. No frame may open one again, or its requests would be
  // executed twice.
  std::map<std::pair<NodeId, std::uint64_t>, std::uint64_t> newest_;
  std::vector<replica::Outgoing> farewells_;
};

}  // namespace holdfast::node
