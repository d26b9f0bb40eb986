#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "base/address.hpp"
#include "raft/membership.hpp"
#include "replica/writes/restored_cluster.hpp"
#include "wire/messages.hpp"

namespace holdfast::node {

// Decides when a new cluster begins, and which node begins it.
//
// A node with an empty data folder can't know whether this is its first start, or whether its disk
// was replaced. So it waits until all nodes of --cluster are connected and say that they belong to
// no cluster either. If the nodes were restored from a backup, a majority is enough: the operator
// has decided that a new cluster begins, and two majorities always have a node in common.
class Bootstrap {
 public:
  // `first_nodes` are the nodes of --cluster, and `hellos` those of this node and of the connected
  // nodes that belong to no cluster. REQUIRES: `first_nodes` outlives this object.
  Bootstrap(const std::map<NodeId, Address>& first_nodes, std::map<NodeId, wire::Hello> hellos);

  // The nodes of --cluster that have no hello.
  std::vector<NodeId> missing() const;
  bool is_complete() const { return hellos_.size() == first_nodes_.size(); }
  // Whether the cluster may begin although nodes are missing.
  bool has_restored_majority() const;
  replica::Floor floor() const;
  // The node that begins the cluster: the one with the lowest id among those with the backup's
  // data, if there are any, otherwise among all.
  NodeId founder() const;
  // The first membership of the new cluster, whose id is `cluster`. Missing nodes are members, too,
  // but must join before they take part.
  raft::Membership membership(std::uint64_t cluster) const;

 private:
  std::vector<NodeId> restored() const;

  const std::map<NodeId, Address>& first_nodes_;
  std::map<NodeId, wire::Hello> hellos_;
};

}  // namespace holdfast::node
