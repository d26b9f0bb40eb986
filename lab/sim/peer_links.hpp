#pragma once

#include <map>
#include <set>

#include "sim/counters.hpp"
#include "sim/events.hpp"
#include "sim/network.hpp"
#include "sim/process.hpp"

namespace holdfast::sim {

// The simulated connections between nodes. A connection is up when both nodes have exchanged their
// hellos and neither has refused the other. A broken connection is opened again after a pause.
class PeerLinks {
 public:
  using ProcessAt = std::function<Process&(NodeId)>;
  using PeerId = std::function<NodeId(NodeId)>;  // the id by which its peers know a machine

  PeerLinks(Events& events, Network& network, Counters& counters, ProcessAt process_at,
            PeerId peer_id = std::identity())
      : events_(events),
        network_(network),
        counters_(counters),
        process_at_(std::move(process_at)),
        peer_id_(std::move(peer_id)) {}

  // `from` keeps connections to these peers, and to no others.
  void connect_to(NodeId from, const std::map<NodeId, std::vector<Address>>& peers);
  bool is_up(NodeId from, NodeId to) const;
  // The connections between the two nodes have broken.
  void broken(NodeId a, NodeId b);
  // The process has ended, and its connections with it.
  void ended(NodeId node);

 private:
  struct Link {
    Address address;
    bool is_up = false;
    std::uint64_t attempt = 0;  // number of the newest attempt; earlier ones are ignored
    Duration pause{};           // before the next attempt
  };
  using Key = std::pair<NodeId, NodeId>;

  void dial_later(Key key);
  void dial(Key key);
  bool introduce(NodeId from, NodeId to);
  void repeat_later(const wire::Hello& hello);

  Events& events_;
  Network& network_;
  Counters& counters_;
  ProcessAt process_at_;
  PeerId peer_id_;
  std::map<Key, Link> links_;
};

}  // namespace holdfast::sim
