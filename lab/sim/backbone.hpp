#pragma once

#include <map>
#include <vector>

#include "base/slot.hpp"
#include "sim/peer_links.hpp"

namespace holdfast::sim {

class Cluster;

// The network between the clusters of a World. Several clusters may claim the same shard id, so
// each also has a unique number, its site. This class identifies a machine by far_node(site, node),
// while the nodes identify their peers by far_node(shard, node).
class Backbone final : private Network::Receiver {
 public:
  struct Cut {
    ShardId shard;
    NodeId node = {};    // zero: all nodes of that shard
    ShardId other = {};  // zero: all other shards
    bool is_one_way = false;
  };

  Backbone(Events& events, Rng rng);

  // REQUIRES: clusters are added in the order of Cluster::site(), and live as long as events run.
  void add(Cluster& cluster) { clusters_.push_back(&cluster); }
  Cluster* cluster_at(std::uint64_t site) const;  // may return null
  void cut(const Cut& cut, Duration lasts);
  Network& network() { return network_; }
  const Counters& counters() const { return counters_; }

  // Cluster calls these functions. `from` is a machine id: far_node(site, node).
  void connect_to(NodeId from, const std::map<NodeId, std::vector<Address>>& peers);
  bool is_up(NodeId from, NodeId peer) const { return links_.is_up(from, machine_of(from, peer)); }
  void send(NodeId from, const replica::Outgoing& outgoing);
  void reset_link(NodeId from, NodeId peer) { network_.reset_link(from, machine_of(from, peer)); }
  void close_connections(NodeId machine);  // as the kernel does when a process ends
  void reset_links(NodeId machine);

 private:
  Process& process(NodeId machine) const;
  NodeId peer_id(NodeId machine) const;
  NodeId machine_of(NodeId from, NodeId peer) const;
  std::vector<NodeId> machines_outside(ShardId shard) const;

  void frame_arrived(NodeId to, NodeId from, std::string_view bytes) override;
  void part_arrived(NodeId to, NodeId from) override;
  void link_was_reset(NodeId a, NodeId b) override;
  void peer_was_lost(NodeId node, NodeId peer) override;

  Events& events_;
  Counters counters_;
  Network network_;
  PeerLinks links_;
  std::vector<Cluster*> clusters_;
  // Maps (from, peer) to the machine that `from` has dialled to reach `peer`.
  std::map<std::pair<NodeId, NodeId>, NodeId> dialled_;
};

}  // namespace holdfast::sim
