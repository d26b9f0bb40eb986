#include "sim/upgrades.hpp"

#include <fmt/format.h>

namespace holdfast::sim {

Upgrades::Upgrades(Cluster& cluster, const Plan& plan) : cluster_(cluster), plan_(plan) {
  if (!plan.begins_old) return;
  for (const NodeId node : cluster.nodes()) {
    cluster.process(node).set_known_rules(plan_.old_rules);
    if (node.value() <= plan.nodes) never_upgraded_.insert(node);
  }
}

// Crashes the node, and switches it from the old version to the new one, or back. If the cluster
// already uses newer rules, a downgraded node refuses to start until it is upgraded again.
void Upgrades::change_version(NodeId node, Rng& rng) {
  cluster_.crash(node, rng.chance(0.3));
  Process& process = cluster_.process(node);
  process.set_known_rules(process.known_rules() == kv::kRules ? plan_.old_rules : kv::kRules);
  never_upgraded_.erase(node);
}

void Upgrades::upgrade(NodeId node) {
  cluster_.crash(node, false);
  cluster_.process(node).set_known_rules(kv::kRules);
  never_upgraded_.erase(node);
  cluster_.start(node);
}

void Upgrades::upgrade_all_but(NodeId node) {
  for (const NodeId other : cluster_.others(node)) upgrade(other);
}

void Upgrades::check_way_back(Cluster& judged) const {
  // The cluster must not raise its rules while a member runs the old version. Skip this check if
  // the old node might not be a member: a restored cluster leaves out the nodes that were absent
  // when it formed, and a workload may remove members.
  if (plan_.restored || !plan_.workloads.empty()) return;
  for (const NodeId old : never_upgraded_) {
    if (cluster_.was_to_be_removed(old)) continue;
    for (const NodeId node : judged.nodes()) {
      Program* program = judged.process(node).program();
      if (program == nullptr ||
          !kv::are_newer(program->node()->replica().machine().rules(), plan_.old_rules))
        continue;
      throw Monitor::Violation(
          fmt::format("the rules were raised, although node {} was never upgraded", old.value()));
    }
  }
}

}  // namespace holdfast::sim
