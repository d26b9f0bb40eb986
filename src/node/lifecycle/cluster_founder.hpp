#pragma once

#include "base/prng.hpp"
#include "node/lifecycle/identity.hpp"

namespace holdfast::node {

// Founds a new cluster as soon as the class Bootstrap decides that this is safe. Does nothing if
// another node founds the cluster first.
class ClusterFounder {
 public:
  ClusterFounder(Context& node, Identity& identity, const Start& start)
      : node_(node),
        identity_(identity),
        first_nodes_(first_nodes(node.options, start)),
        prng_(start.seed) {}

  // To be called in each event-loop turn.
  void maybe_begin_cluster();
  // When this node will stop waiting for more nodes to connect, so that the cluster can be founded.
  // Returns Instant::max() if no such timer is running.
  Instant next_deadline() const { return due_; }

 private:
  bool may_have_grown() const;
  void report_missing(const std::vector<NodeId>& missing);

  Context& node_;
  Identity& identity_;
  std::map<NodeId, Address> first_nodes_;  // empty as soon as this node belongs to a cluster
  std::optional<std::vector<NodeId>> reported_missing_;
  Prng prng_;
  Instant due_ = Instant::max();
};

}  // namespace holdfast::node
