#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "frontend/core/node_services.hpp"

namespace holdfast::frontend {

// The cluster as Redis Sentinel would describe it. The leader is the master, the other members are
// its replicas, and each node is a sentinel.
struct SentinelView {
  struct Node {
    NodeId id;
    Address address;  // for clients
    NodeState state;

    bool serves() const { return state.can_serve() && state.is_current; }
  };

  const Node* find(NodeId id) const;
  // Null if this node is not linked to a leader.
  const Node* master() const { return has_master ? find(leader) : nullptr; }
  std::vector<const Node*> replicas() const;
  std::vector<const Node*> other_sentinels() const;
  // Returns the view for a client that has connected to `host`. A wildcard address such as 0.0.0.0
  // means this machine, so `host` replaces it.
  SentinelView seen_at(const std::string& host) const;

  NodeId self;
  NodeId leader;  // the last known leader if `has_master` is false
  bool has_master = false;
  Term term;
  std::size_t quorum = 1;
  std::vector<Node> nodes;  // the members whose addresses are known
};

SentinelView view_as_sentinel(const NodeServices& services);

// A message of Sentinel, such as {"+switch-master", "mymaster 10.0.0.1 6379 10.0.0.2 6379"}.
struct SentinelEvent {
  std::string channel;
  std::string text;
  bool operator==(const SentinelEvent&) const = default;
};

// Returns the messages that tell clients how the cluster has changed. `name` is the master's name
// in Sentinel, such as "mymaster".
std::vector<SentinelEvent> events_between(const SentinelView& before, const SentinelView& after,
                                          const std::string& name);

}  // namespace holdfast::frontend
