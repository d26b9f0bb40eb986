#include "frontend/cluster_view.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace holdfast::frontend {

std::optional<Address> master_elsewhere(const ClientState& client, const NodeServices& services,
                                        const Settings& settings) {
  if (!client.cluster_aware) return std::nullopt;
  const NodeId leader = services.cluster.leader();
  if (!leader || leader == settings.node) return std::nullopt;
  return services.cluster.client_address(leader);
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
  const NodeId master = master_of(client, services, settings);
  for (const NodeId id : view.status.voters) {
    const auto address = services.cluster.client_address(id);
    if (!address) continue;
    view.nodes.push_back(
        {id, *address, id == master, id == settings.node, services.cluster.state_of(id)});
  }
  std::ranges::stable_partition(view.nodes, [](const ClusterNode& node) { return node.is_master; });
  return view;
}

// The node's number is in the first eight digits, because redis-cli shows only those.
std::string node_name(NodeId id) {
  return fmt::format("{:08x}{:032}", id.value(), 0);
}

}  // namespace holdfast::frontend
