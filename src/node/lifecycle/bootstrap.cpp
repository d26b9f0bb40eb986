#include "node/lifecycle/bootstrap.hpp"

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

replica::Floor Bootstrap::floor() const {
  if (restored().empty()) return replica::Floor::kNone;
  const bool is_long = storage::asks_for_long_numbers(hellos_.at(founder()).backup);
  return is_long ? replica::Floor::kLong : replica::Floor::kShort;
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
