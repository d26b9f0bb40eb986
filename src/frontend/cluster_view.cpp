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

ClusterView view_cluster(const ClientState& client, const NodeServices& services,
                         const Settings& settings) {
  ClusterView view;
  view.status = services.replica.status();
  const bool is_elsewhere = master_elsewhere(client, services, settings).has_value();
  const NodeId master = is_elsewhere ? services.cluster.leader() : settings.node;
  for (const NodeId id : view.status.voters) {
    const auto address = services.cluster.client_address(id);
    if (!address) continue;
    view.nodes.push_back({id, *address, id == master, id == settings.node});
  }
  std::ranges::stable_partition(view.nodes, [](const ClusterNode& node) { return node.is_master; });
  return view;
}

// The node's number is in the first eight digits, because redis-cli shows only those.
std::string node_name(NodeId id) {
  return fmt::format("{:08x}{:032}", id.value(), 0);
}

}  // namespace holdfast::frontend
