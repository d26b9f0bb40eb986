#pragma once

#include <set>

#include "sim/cluster.hpp"
#include "sim/plan.hpp"

namespace holdfast::sim {

// Upgrades and downgrades nodes. It checks that a downgrade remains possible as long as one member
// has never been upgraded.
class Upgrades {
 public:
  // If `plan` says to start with the older version, installs that version on all nodes.
  Upgrades(Cluster& cluster, const Plan& plan);

  // Stops the node, and switches it from the older version to the current one, or back.
  void change_version(NodeId node, Rng& rng);
  // Unlike change_version(), these two functions restart the nodes that they upgrade.
  void upgrade(NodeId node);
  void upgrade_all_but(NodeId node);
  // Checks that a downgrade is still possible. Throws Monitor::Violation if the shard `judged` has
  // enabled newer rules, although a member of cluster_ was never upgraded.
  // `judged` may be any shard.
  void check_way_back(Cluster& judged) const;

 private:
  Cluster& cluster_;
  const Plan& plan_;
  std::set<NodeId> never_upgraded_;
};

}  // namespace holdfast::sim
