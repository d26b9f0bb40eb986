#include "frontend/core/sentinel_view.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "frontend/core/cluster_view.hpp"

namespace holdfast::frontend {

namespace {

using SentinelNode = SentinelView::Node;
using SentinelEvents = std::vector<SentinelEvent>;

std::string host_and_port(const Address& address) {
  return fmt::format("{} {}", address.host, address.port);
}

void add_master_events(const SentinelView& before, const SentinelView& after,
                       const std::string& name, SentinelEvents& events) {
  const SentinelNode* old = before.find(before.leader);
  if (old == nullptr) return;
  const std::string subject = fmt::format("master {} {}", name, host_and_port(old->address));
  const SentinelNode* master = after.master();
  const SentinelNode* old_now = after.find(before.leader);
  const bool is_down = master == nullptr || old_now == nullptr || !old_now->state.is_up;
  if (before.has_master && is_down) {
    events.push_back({"+sdown", subject});
    events.push_back({"+odown", fmt::format("{0} #quorum {1}/{1}", subject, after.quorum)});
  }
  if (master == nullptr) return;
  if (master->address != old->address) {
    events.push_back({"+new-epoch", std::to_string(after.term.value())});
    events.push_back({"+switch-master", fmt::format("{} {} {}", name, host_and_port(old->address),
                                                    host_and_port(master->address))});
  } else if (!before.has_master) {
    events.push_back({"-sdown", subject});
    events.push_back({"-odown", subject});
  }
}

// `was_up` has no value for a node that is new in its role.
void add_node_events(const std::string& role, const std::string& subject,
                     std::optional<bool> was_up, bool is_up, SentinelEvents& events) {
  if (!was_up) events.push_back({"+" + role, role + " " + subject});
  if (was_up.value_or(true) == is_up) return;
  events.push_back({is_up ? "-sdown" : "+sdown", role + " " + subject});
}

}  // namespace

const SentinelNode* SentinelView::find(NodeId id) const {
  const auto found = std::ranges::find(nodes, id, &Node::id);
  return found == nodes.end() ? nullptr : &*found;
}

std::vector<const SentinelNode*> SentinelView::replicas() const {
  std::vector<const Node*> found;
  for (const Node& node : nodes) {
    if (node.id != leader && node.state.replica_address) found.push_back(&node);
  }
  return found;
}

std::vector<const SentinelNode*> SentinelView::other_sentinels() const {
  std::vector<const Node*> found;
  for (const Node& node : nodes) {
    if (node.id != self && node.state.sentinel_address) found.push_back(&node);
  }
  return found;
}

SentinelView SentinelView::seen_at(const std::string& host) const {
  SentinelView view = *this;
  const auto complete = [&](Address& address) {
    if (address.is_wildcard() && !host.empty()) address.host = host;
  };
  for (Node& node : view.nodes) {
    complete(node.address);
    if (node.state.replica_address) complete(*node.state.replica_address);
    if (node.state.sentinel_address) complete(*node.state.sentinel_address);
  }
  return view;
}

SentinelView view_as_sentinel(const NodeServices& services) {
  const replica::Status status = services.replica.status();
  SentinelView view{.self = status.id,
                    .leader = status.leader,
                    .has_master = services.cluster.link() == Link::kUp,
                    .term = status.term,
                    .quorum = status.voters.size() / 2 + 1,
                    .nodes = {}};
  const auto add = [&](NodeId id) {
    const auto address = services.cluster.client_address(id);
    if (!address || view.find(id) != nullptr) return;
    view.nodes.push_back({id, *address, services.cluster.state_of(id)});
  };
  for (const raft::Member& member : status.membership.members) add(member.id);
  // A leader that is removing itself is no longer among the members.
  if (status.leader) add(status.leader);
  return view;
}

// Returns the Sentinel events that announce the changes from `before` to `after`. As in Sentinel,
// all replicas are announced again when the master has changed.
SentinelEvents events_between(const SentinelView& before, const SentinelView& after,
                              const std::string& name) {
  SentinelEvents events;
  add_master_events(before, after, name, events);
  if (after.master() == nullptr) return events;
  const std::string at = fmt::format("@ {} {}", name, host_and_port(after.master()->address));
  for (const SentinelNode* node : after.replicas()) {
    const SentinelNode* old = before.leader == after.leader ? before.find(node->id) : nullptr;
    const Address& address = *node->state.replica_address;
    add_node_events(
        "slave", fmt::format("{} {} {}", address.to_string(), host_and_port(address), at),
        old == nullptr ? std::nullopt : std::optional(old->serves()), node->serves(), events);
  }
  for (const SentinelNode* node : after.other_sentinels()) {
    const SentinelNode* old = before.find(node->id);
    const Address& address = *node->state.sentinel_address;
    add_node_events(
        "sentinel", fmt::format("{} {} {}", node_name(node->id), host_and_port(address), at),
        old == nullptr ? std::nullopt : std::optional(old->state.is_up), node->state.is_up, events);
  }
  return events;
}

}  // namespace holdfast::frontend
