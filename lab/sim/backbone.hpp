#pragma once

#include <map>
#include <vector>

#include "base/slot.hpp"
#include "sim/peer_links.hpp"

namespace holdfast::sim {

class Cluster;

// The network between the shards of a simulated store, with faults of its own. Each shard is a
// Cluster, and all share one queue of events. A node is known here by its far_node() id.
class Backbone final : private Network::Receiver {
 public:
  Backbone(Events& events, Rng rng);

  // REQUIRES: the cluster lives as long as events run.
  void add(ShardId shard, Cluster& cluster) { clusters_[shard] = &cluster; }
  Cluster& cluster_at(const Address& client_address) const;
  std::vector<NodeId> nodes() const;
  Network& network() { return network_; }
  const Counters& counters() const { return counters_; }

  // These are for the clusters.
  PeerLinks& links() { return links_; }
  void send(NodeId from, const replica::Outgoing& outgoing);
  void close_connections(NodeId node);  // as the kernel does when a process ends
  void reset_links(NodeId node);

 private:
  Process& process(NodeId node) const;

  void frame_arrived(NodeId to, NodeId from, std::string_view bytes) override;
  void part_arrived(NodeId /*to*/, NodeId /*from*/) override {}
  void link_was_reset(NodeId a, NodeId b) override;
  void peer_was_lost(NodeId node, NodeId peer) override;

  Counters counters_;
  Network network_;
  PeerLinks links_;
  std::map<ShardId, Cluster*> clusters_;
};

}  // namespace holdfast::sim
