#include "frontend/core/cluster_view.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "resp/errors.hpp"

namespace holdfast::frontend {

namespace {

// Cluster clients are sent to the shard ports, because only there a node can tell that a connection
// is one of theirs. That matters with one shard, too: GLIDE learns of a new leader only from MOVED.
std::optional<Address> address_for(const ClientState& client, const NodeServices& services,
                                   NodeId node) {
  const auto address =
      client.cluster_aware ? services.cluster.state_of(node).shard_address : std::nullopt;
  return address ? address : services.cluster.client_address(node);
}

}  // namespace

std::set<NodeId> known_nodes(const replica::Status& status) {
  std::set<NodeId> nodes(status.voters.begin(), status.voters.end());
  for (const raft::Member& member : status.membership.members) nodes.insert(member.id);
  nodes.insert(status.id);
  if (status.leader) nodes.insert(status.leader);
  return nodes;
}

std::optional<Address> master_elsewhere(const ClientState& client, const NodeServices& services,
                                        const Settings& settings) {
  if (!client.cluster_aware) return std::nullopt;
  const NodeId leader = services.cluster.leader();
  if (!leader || leader == settings.node) return std::nullopt;
  return address_for(client, services, leader);
}

NodeId master_of(const ClientState& client, const NodeServices& services,
                 const Settings& settings) {
  if (services.cluster.link() == Link::kCutOff) return {};
  const bool is_elsewhere = master_elsewhere(client, services, settings).has_value();
  const bool is_told_truth = client.sees_true_role && !client.cluster_aware;
  return is_elsewhere || is_told_truth ? services.cluster.leader() : settings.node;
}

ClusterView view_cluster(const ClientState& client, const NodeServices& services,
                         const Settings& settings) {
  ClusterView view;
  view.status = services.replica.status();
  const bool has_cluster = view.status.leader || !view.status.voters.empty();
  const NodeId master = has_cluster ? master_of(client, services, settings) : NodeId();
  for (const NodeId id : known_nodes(view.status)) {
    const auto address = address_for(client, services, id);
    if (!address) continue;
    view.nodes.push_back(
        {id, *address, id == master, id == settings.node, services.cluster.state_of(id)});
  }
  std::ranges::stable_partition(view.nodes, [](const ClusterNode& node) { return node.is_master; });
  return view;
}

ShardView view_far_shard(ShardId shard, const NodeServices& services) {
  const ShardStatus status = services.cluster.shard_status(shard);
  ShardView view{shard, status.term, status.applied, {}};
  const auto add = [&](const kv::ShardNode& node, bool is_vouched_for) {
    const auto address =
        Address::parse(node.shard_address.empty() ? node.client_address : node.shard_address);
    const bool is_up = status.up.contains(node.id) || is_vouched_for;
    const NodeState state{.is_up = is_up,
                          .is_current = is_up,
                          .is_unready = !status.contact || status.unready.contains(node.id)};
    if (address) view.nodes.push_back({node.id, *address, false, false, state});
  };
  for (const kv::ShardNode& node : status.group.nodes) add(node, node.id == status.contact);
  // The learners of two shards have no connection. One that was just promoted may be in both lists.
  for (const kv::ShardNode& node : status.learners) {
    if (std::ranges::count(view.nodes, node.id, &ClusterNode::id) == 0)
      add(node, !status.unready.contains(node.id));
  }
  std::ranges::stable_partition(view.nodes,
                                [&](const ClusterNode& node) { return node.id == status.contact; });
  if (!view.nodes.empty()) view.nodes.front().is_master = true;
  return view;
}

std::vector<ShardView> view_shards(const ClientState& client, const NodeServices& services,
                                   const Settings& settings) {
  const kv::ShardState& state = services.machine.shards();
  ClusterView own = view_cluster(client, services, settings);
  std::vector<ShardView> views{{own_shard(services, settings), own.status.term,
                                own.status.commit_index, std::move(own.nodes)}};
  for (const auto& [shard, group] : state.groups) {
    if (shard != state.own && group.cluster != 0) views.push_back(view_far_shard(shard, services));
  }
  std::ranges::sort(views, {}, &ShardView::shard);
  return views;
}

kv::Reply::Array slot_bounds(const SlotSet& slots) {
  kv::Reply::Array bounds;
  for (const SlotSpan span : slots.spans()) {
    bounds.push_back(kv::Reply::integer(span.first));
    bounds.push_back(kv::Reply::integer(span.last));
  }
  return bounds;
}

// The node's number is in the first eight digits, because redis-cli shows only those.
std::string node_name(NodeId id, ShardId shard) {
  return fmt::format("{:08x}{:032}", (shard == kHomeShard ? id : far_node(shard, id)).value(), 0);
}

std::string cluster_address(const Address& address) {
  return address.host + ":" + std::to_string(address.port);
}

// The released Clerks understand an IPv6 host only in brackets.
kv::Reply redirect_to(const Address& address, std::uint16_t slot, const ClientState& client) {
  return kv::Reply::error(resp::ErrorCode::kMoved,
                          {std::to_string(slot),
                           client.is_own_client ? address.to_string() : cluster_address(address)});
}

}  // namespace holdfast::frontend
