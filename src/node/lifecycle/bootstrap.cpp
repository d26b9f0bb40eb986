#include "node/lifecycle/bootstrap.hpp"

#include <algorithm>
#include <utility>

#include "storage/restore.hpp"

namespace holdfast::node {

Bootstrap::Bootstrap(const std::map<NodeId, Address>& first_nodes,
                     std::map<NodeId, wire::Hello> hellos)
    : first_nodes_(first_nodes), hellos_(std::move(hellos)) {}

std::vector<NodeId> Bootstrap::missing() const {
  std::vector<NodeId> missing;
  for (const auto& [id, address] : first_nodes_) {
    if (!hellos_.contains(id)) missing.push_back(id);
  }
  return missing;
}

std::vector<NodeId> Bootstrap::restored() const {
  std::vector<NodeId> restored;
  for (const auto& [id, hello] : hellos_) {
    if (hello.backup != 0) restored.push_back(id);
  }
  return restored;
}

bool Bootstrap::has_restored_majority() const {
  return 2 * restored().size() > first_nodes_.size();
}

bool Bootstrap::all_know(kv::Feature feature) const {
  return std::ranges::all_of(hellos_,
                             [&](const auto& node) { return kv::has(node.second.rules, feature); });
}

replica::Floor Bootstrap::floor() const {
  if (!has_backup() || !all_know(kv::feature::kRenumbering)) return replica::Floor::kNone;
  const bool is_short = all_know(kv::feature::kShortNumbers) &&
                        !storage::asks_for_long_numbers(hellos_.at(founder()).backup);
  return is_short ? replica::Floor::kShort : replica::Floor::kLong;
}

NodeId Bootstrap::founder() const {
  const auto restored = this->restored();
  return restored.empty() ? hellos_.begin()->first : restored.front();
}

raft::Membership Bootstrap::membership(std::uint64_t cluster) const {
  raft::Membership membership{.members = {}, .cluster = cluster};
  for (const auto& [id, address] : first_nodes_) {
    raft::Member& member = membership.members.emplace_back();
    member.id = id;
    member.address = address.to_string();
    member.directory = raft::kAbsentDirectory;
    if (const auto hello = hellos_.find(id); hello != hellos_.end()) {
      member.address = hello->second.peer_address;
      member.directory = hello->second.directory;
    }
  }
  return membership;
}

}  // namespace holdfast::node
