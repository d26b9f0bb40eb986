#include "sim/backbone.hpp"

#include "sim/cluster.hpp"

namespace holdfast::sim {

Backbone::Backbone(Events& events, Rng rng)
    : network_(events, rng, *this),
      links_(events, network_, counters_, [this](NodeId id) -> Process& { return process(id); }) {}

Cluster& Backbone::cluster_at(const Address& client_address) const {
  return *clusters_.at(shard_at(client_address));
}

Process& Backbone::process(NodeId node) const {
  return clusters_.at(shard_of(node))->process(node_in_shard(node));
}

std::vector<NodeId> Backbone::nodes() const {
  std::vector<NodeId> all;
  for (const auto& [shard, cluster] : clusters_) {
    for (const NodeId id : cluster->nodes()) all.push_back(far_node(shard, id));
  }
  return all;
}

void Backbone::send(NodeId from, const replica::Outgoing& outgoing) {
  if (links_.is_up(from, outgoing.to)) network_.send(from, outgoing.to, outgoing.message);
}

void Backbone::close_connections(NodeId node) {
  for (const NodeId other : nodes()) {
    if (shard_of(other) != shard_of(node)) network_.process_ended(node, other);
  }
}

void Backbone::reset_links(NodeId node) {
  if (!process(node).is_running()) links_.ended(node);
  for (const NodeId other : nodes()) {
    if (shard_of(other) != shard_of(node)) network_.reset_link(node, other);
  }
}

void Backbone::frame_arrived(NodeId to, NodeId from, std::string_view bytes) {
  process(to).frame_arrived(from, bytes);
}

void Backbone::link_was_reset(NodeId a, NodeId b) {
  links_.broken(a, b);
  process(a).link_was_reset(b);
  process(b).link_was_reset(a);
}

void Backbone::peer_was_lost(NodeId node, NodeId peer) {
  if (links_.is_up(peer, node)) return;  // the peer has started and connected again
  process(node).input([peer](Program& program) { program.node()->peer_lost(peer); });
}

}  // namespace holdfast::sim
