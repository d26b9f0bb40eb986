#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/address.hpp"
#include "frontend/core/client_state.hpp"
#include "frontend/core/node_services.hpp"
#include "frontend/core/settings.hpp"

namespace holdfast::frontend {

// Returns the address of the leader if the client must send its commands there, or nullopt if this
// node serves them.
//
// Only a client that knows clusters is sent to the leader. Any other client can't follow a
// redirect, and some refuse to work with a node that is not a master. So this node is their master,
// and forwards their writes. It is the master of all clients while no leader is known: it then
// holds requests until there is a leader, whereas a client that is shown no master gives up.
std::optional<Address> master_elsewhere(const ClientState& client, const NodeServices& services,
                                        const Settings& settings);

// The node that ROLE, INFO, HELLO and the CLUSTER commands name as the client's master; zero if
// there is none. It is the one that serves the client, with two exceptions. A node that is cut off
// names nobody. And clients that a sentinel has sent to a replica check that it is one, so
// ClientState::sees_true_role names the leader, although this node serves those clients, too.
NodeId master_of(const ClientState& client, const NodeServices& services, const Settings& settings);

// The voters and learners. This node and the leader are among them even while they join or leave.
std::set<NodeId> known_nodes(const replica::Status& status);

// This node's cluster as a client sees it.
struct ClusterNode {
  NodeId id;
  Address address;
  bool is_master = false;
  bool is_self = false;
  NodeState state;
};
struct ClusterView {
  replica::Status status;
  std::vector<ClusterNode>
      nodes;  // the master first, if any; without nodes whose address is unknown
};
ClusterView view_cluster(const ClientState& client, const NodeServices& services,
                         const Settings& settings);

// The number of this node's shard, also before it was added.
inline ShardId own_shard(const NodeServices& services, const Settings& settings) {
  const ShardId own = services.machine.shards().own;
  return own ? own : ShardId(std::max<std::uint64_t>(settings.shard, 1));
}

// A shard as a cluster client sees it. A store without shards has one, which owns all slots.
struct ShardView {
  ShardId shard;
  Term term;
  Index applied;
  std::vector<ClusterNode> nodes;  // as in ClusterView
};
std::vector<ShardView> view_shards(const ClientState& client, const NodeServices& services,
                                   const Settings& settings);
// A shard that is down still has a master, because clients refuse to start unless all slots have
// one. It is also meant for this node's own shard, if that has got a slot just now.
ShardView view_far_shard(ShardId shard, const NodeServices& services);
// The first and the last slot of each range.
kv::Reply::Array slot_bounds(const SlotSet& slots);

// Returns a node id of 40 hexadecimal digits, as long as those of Redis.
std::string node_name(NodeId id, ShardId shard = kHomeShard);

// Redis Cluster writes an IPv6 host without brackets, and its clients cut at the last colon.
std::string cluster_address(const Address& address);
// Returns the error MOVED.
kv::Reply redirect_to(const Address& address, std::uint16_t slot, const ClientState& client);

}  // namespace holdfast::frontend
