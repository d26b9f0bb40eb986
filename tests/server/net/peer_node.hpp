#pragma once

#include <map>
#include <memory>

#include "node/core/peers.hpp"
#include "server/net/peer_network.hpp"

namespace holdfast::server {

// To be used as the first base class, so that the event loop is created before the objects that use
// it, and destroyed after them.
struct Loop {
  EventLoop io;
};

// A PeerNetwork with the parts of a node that it needs, but without a replica.
class PeerNode : public node::PeerEvents {
 public:
  PeerNode(EventLoop& io, std::uint64_t cluster, NodeId self, const Address& client_address,
           std::optional<Security> security = {})
      : acceptor_(io.executor(), tcp::endpoint(asio::ip::address_v4::loopback(), 0)),
        address("127.0.0.1", acceptor_.local_endpoint().port()),
        peers({.id = self,
               .directory = 100 + self.value(),
               .client_address = client_address,
               .peer_address = address,
               .cluster = {},
               .first_nodes = {},
               .added_at = {},
               .added_term = {}}) {
    members_.cluster = cluster;
    members_.members.push_back({.id = self});
    peers.set_members(members_, Index(1));
    node::PeerEvents& events = *this;
    network = std::make_unique<PeerNetwork>(io, std::move(acceptor_), self.value(), events,
                                            std::move(security));
  }

  void set_members(const std::map<NodeId, Address>& members) {
    members_.members.clear();
    for (const auto& [id, at] : members) {
      members_.members.push_back({.id = id, .address = at.to_string()});
    }
    peers.set_members(members_, Index(1));
    network->connect_to(peers.addresses());
  }
  const raft::Membership& members() const { return members_; }
  void send(NodeId to, wire::PeerMessage message) {
    std::vector<replica::Outgoing> messages;
    messages.push_back({to, std::move(message)});
    network->send(std::move(messages));
  }

  wire::Hello hello_to(NodeId peer) const override { return peers.hello_to(peer, 0); }
  std::optional<std::string> objection_to(const wire::Hello& hello,
                                          const wire::Hello* connected) override {
    return peers.objection_to(hello, connected);
  }
  bool is_member(NodeId peer) const override { return members_.contains(peer); }
  void peer_introduced(const wire::Hello& hello) override {
    peers.add(hello);
    network->connect_to(peers.addresses());
  }
  void peer_is_sending(NodeId) override {}
  void peer_link_reset(NodeId) override {}
  void peer_lost(NodeId peer) override {
    if (peers.lost(peer)) network->connect_to(peers.addresses());
  }

 private:
  tcp::acceptor acceptor_;
  raft::Membership members_;

 public:
  const Address address;
  node::Peers peers;
  std::unique_ptr<PeerNetwork> network;
};

}  // namespace holdfast::server
