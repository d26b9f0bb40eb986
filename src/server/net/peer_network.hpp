#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "node/core/environment.hpp"
#include "server/net/peer_inbox.hpp"
#include "server/net/peer_link.hpp"
#include "server/net/peer_traffic.hpp"
#include "server/net/transport.hpp"

namespace holdfast::server {

// The node's connections to its peers. A node opens two connections to each peer, for sending: one
// for small messages and one for large ones, so that heartbeats and votes don't wait behind
// megabytes of entries. A peer's messages arrive on the connections that the peer has opened.
class PeerNetwork final : private PeerLink::Events, private PeerInbox::Events {
 public:
  // Without `security`, nodes don't prove to each other who they are. If they have certificates,
  // the common names are those of node::certificate_name(). For `dials_only_loopback`, see
  // node::admits_only_loopback().
  // REQUIRES: `node` outlives this object.
  PeerNetwork(EventLoop& loop, tcp::acceptor acceptor, std::uint64_t seed, node::PeerEvents& node,
              std::optional<Security> security = {}, std::string cluster_name = {},
              bool dials_only_loopback = false);

  // These functions are documented in node::Environment.
  void connect_to(const std::map<NodeId, std::vector<Address>>& peers);
  bool is_connected(NodeId peer) const;
  void send(std::vector<replica::Outgoing> messages);
  // Leaves out peers to which something else is being sent. Does not call the node, and needs no
  // event loop.
  void send_to_all(const wire::Alive& alive);
  void read_arrived();
  void cut(std::set<NodeId> peers);
  health::LinkFailures failures() const;
  void end_turn(Instant now);
  void reset_statistics();
  void add_info(Instant now, std::vector<std::pair<std::string, std::string>>& lines) const;

 private:
  struct Peer {
    Address address;  // the first of its addresses
    std::shared_ptr<PeerLink> control;
    std::shared_ptr<PeerLink> bulk;  // the same link for a node of another shard, which has no Raft
    // The state that was last written to the log, so that each change is logged once.
    bool is_reported_connected = false;
    std::string reported_failure;
    Address failed_at = {};
  };

  void accepted(Channel channel);
  void make_room_for_inbox();
  std::unique_ptr<PeerLink> make_link(NodeId id, const std::vector<Address>& addresses);
  const PeerInbox* inbox_of(NodeId peer) const;
  void leave_predecessors(const wire::Hello& hello);
  void lost(NodeId peer);

  // PeerLink::Events and PeerInbox::Events
  wire::Hello hello_to(NodeId peer) const override { return node_.hello_to(peer); }
  std::optional<std::string> objection_to(const wire::Hello& hello) override;
  std::optional<std::string> objection_to_answer(const wire::Hello& hello) override {
    return node_.objection_to(hello, nullptr);
  }
  void link_up(NodeId peer, const wire::Hello& hello) override;
  void link_down(NodeId peer, const PeerLink::Failure& failure) override;
  void link_overflowed(NodeId peer) override;
  void introduced(const wire::Hello& hello) override;
  void received(NodeId from, wire::PeerMessage message) override;
  void is_receiving(NodeId from) override;
  void has_read(std::size_t bytes) override { input_.add(bytes); }
  void closed(PeerInbox& inbox, const std::string& reason) override;

  EventLoop& loop_;
  const std::string cluster_name_;
  const bool dials_only_loopback_;
  node::PeerEvents& node_;
  Prng prng_;
  std::map<NodeId, Peer> peers_;
  std::list<std::shared_ptr<PeerInbox>> inboxes_;  // the oldest first
  std::set<NodeId> cut_;
  RefusalLog refusals_{"to the peer port"};
  Transport transport_;
  PeerTraffic input_;
  PeerTraffic output_;
};

}  // namespace holdfast::server
