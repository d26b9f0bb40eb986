#include "sim/backbone.hpp"

#include "sim/cluster.hpp"

namespace holdfast::sim {

Backbone::Backbone(Events& events, Rng rng)
    : events_(events),
      network_(events, rng, *this),
      links_(
          events, network_, counters_, [this](NodeId id) -> Process& { return process(id); },
          [this](NodeId id) { return peer_id(id); }) {}

Cluster* Backbone::cluster_at(std::uint64_t site) const {
  return site - 1 < clusters_.size() ? clusters_[site - 1] : nullptr;
}

Process& Backbone::process(NodeId machine) const {
  return clusters_.at(shard_of(machine).value() - 1)->process(node_in_shard(machine));
}

NodeId Backbone::peer_id(NodeId machine) const {
  return far_node(clusters_.at(shard_of(machine).value() - 1)->shard(), node_in_shard(machine));
}

std::vector<NodeId> Backbone::machines_outside(ShardId shard) const {
  std::vector<NodeId> all;
  for (const Cluster* cluster : clusters_) {
    if (cluster->shard() == shard) continue;
    for (const NodeId id : cluster->nodes()) all.push_back(far_node(ShardId(cluster->site()), id));
  }
  return all;
}

void Backbone::cut(const Cut& cut, Duration lasts) {
  constexpr std::uint64_t kHealing = std::uint64_t{51} << 56;  // event tag for Events::at()
  for (const NodeId from : machines_outside({})) {
    if (shard_of(peer_id(from)) != cut.shard || (cut.node && node_in_shard(from) != cut.node))
      continue;
    for (const NodeId to : machines_outside(cut.shard)) {
      if (cut.other && shard_of(peer_id(to)) != cut.other) continue;
      network_.cut(from, to);
      if (!cut.is_one_way) network_.cut(to, from);
      events_.after(lasts, kHealing, [this, from, to] { network_.heal_both(from, to); });
    }
  }
}

void Backbone::connect_to(NodeId from, const std::map<NodeId, std::vector<Address>>& peers) {
  std::map<NodeId, std::vector<Address>> machines;
  for (const auto& [peer, addresses] : peers) {
    const auto to = clusters_.front()->endpoint_at(addresses.front());
    if (!to) continue;
    const NodeId machine = far_node(ShardId(to->cluster->site()), to->node);
    dialled_[{from, peer}] = machine;
    machines[machine] = addresses;
  }
  links_.connect_to(from, machines);
}

// Returns the machine that `from` has dialled to reach `peer`. The default is the node in the
// shard's original cluster. In that cluster, a node's machine id equals its peer id.
NodeId Backbone::machine_of(NodeId from, NodeId peer) const {
  const auto found = dialled_.find({from, peer});
  return found == dialled_.end() ? peer : found->second;
}

void Backbone::send(NodeId from, const replica::Outgoing& outgoing) {
  const NodeId to = machine_of(from, outgoing.to);
  if (links_.is_up(from, to)) network_.send(from, to, outgoing.message);
}

void Backbone::close_connections(NodeId machine) {
  for (const NodeId other : machines_outside(shard_of(peer_id(machine))))
    network_.process_ended(machine, other);
}

void Backbone::reset_links(NodeId machine) {
  if (!process(machine).is_running()) links_.ended(machine);
  for (const NodeId other : machines_outside(shard_of(peer_id(machine))))
    network_.reset_link(machine, other);
}

void Backbone::frame_arrived(NodeId to, NodeId from, std::string_view bytes) {
  process(to).frame_arrived(peer_id(from), bytes);
}

void Backbone::part_arrived(NodeId to, NodeId from) {
  process(to).input(
      [id = peer_id(from)](Program& program) { program.node()->peer_is_sending(id); });
}

void Backbone::link_was_reset(NodeId a, NodeId b) {
  links_.broken(a, b);
  if (machine_of(a, peer_id(b)) == b) process(a).link_was_reset(peer_id(b));
  if (machine_of(b, peer_id(a)) == a) process(b).link_was_reset(peer_id(a));
}

void Backbone::peer_was_lost(NodeId node, NodeId peer) {
  if (links_.is_up(peer, node)) return;  // the peer has started and connected again
  if (machine_of(node, peer_id(peer)) != peer) return;
  process(node).input([id = peer_id(peer)](Program& program) { program.node()->peer_lost(id); });
}

}  // namespace holdfast::sim
