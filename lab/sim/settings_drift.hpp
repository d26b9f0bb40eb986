#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/cluster.hpp"

namespace holdfast::sim {

// Varies one eviction setting between node starts, and checks that the cluster chooses the
// effective value as kv::Declarations specifies. No client changes that setting, and none of the
// values causes an eviction. A failed check throws Monitor::Violation.
class SettingsDrift {
 public:
  // Varies the setting `caches` if `of_caches` is true, and `maxmemory-policy` otherwise.
  SettingsDrift(bool of_caches, Rng rng);

  // Chooses the setting's value for a node that is starting, and stores it in `options`.
  void choose(NodeId id, node::Options& options);
  // In some runs, one member is always started with settings that forbid eviction. In those runs,
  // watch() checks periodically that eviction stays off at all nodes.
  void watch(Cluster& cluster);
  // Restarts all members three times: with random values, with one common value, and with no value.
  // REQUIRES: all faults have ended.
  void check_restarts(Cluster& cluster, Counters& counters);

 private:
  using Line = std::optional<std::string>;

  std::string in_force(node::Node& node) const;
  bool restart_all(Cluster& cluster);
  void check_members(Cluster& cluster) const;

  Rng rng_;
  const std::string_view setting_;
  const std::string off_;
  std::vector<Line> choices_;
  NodeId objector_;               // the node that always forbids eviction, or zero
  std::map<NodeId, Line> lines_;  // the value with which each node was last started
  bool has_read_mode_ = false;    // all nodes are started with `read-mode local`
  bool has_tiering_ = false;      // all nodes are started with `data-tiering yes`
};

}  // namespace holdfast::sim
