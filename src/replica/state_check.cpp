#include "replica/state_check.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace holdfast::replica {

namespace {

// Of the older checkpoints, only the one at `differs_since_` is kept.
constexpr std::size_t kCheckpointsKept = 8;

// The digest that a majority of the voters has; nullopt if there is none yet.
std::optional<std::uint64_t> agreed_digest(const std::map<NodeId, std::uint64_t>& digests,
                                           const raft::Membership& membership) {
  for (const auto& [node, digest] : digests) {
    const auto has_it = [&](NodeId voter) {
      const auto found = digests.find(voter);
      return found != digests.end() && found->second == digest;
    };
    if (membership.has_quorum(has_it)) return digest;
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> StateCheck::add(NodeId node, const wire::StateDigest& state,
                                           const raft::Membership& membership) {
  checkpoints_[state.index][node] = state.digest;
  if (checkpoints_.size() > kCheckpointsKept) {
    const auto oldest = checkpoints_.begin();
    checkpoints_.erase(oldest->first == differs_since_ ? std::next(oldest) : oldest);
  }
  const auto checkpoint = checkpoints_.find(state.index);
  if (checkpoint == checkpoints_.end()) return std::nullopt;
  const bool was_damaged = is_damaged();
  compare(state.index, checkpoint->second, membership);
  if (is_damaged()) {
    if (was_damaged) return std::nullopt;
    return "the data of this node differs from that of a majority after the same log entries. "
           "Probably its memory is faulty: test it. This node answers no clients until it has the "
           "data of the others";
  }
  // The other nodes may reach this checkpoint later, so only the one before it is complete.
  if (node != self_ || checkpoint == checkpoints_.begin()) return std::nullopt;
  const auto& [index, complete] = *std::prev(checkpoint);
  return check_undecided(index, complete, membership);
}

void StateCheck::compare(Index index, const Digests& digests, const raft::Membership& membership) {
  const auto own = digests.find(self_);
  if (own == digests.end()) return;
  const auto agreed = agreed_digest(digests, membership);
  if (agreed == own->second) {
    if (index >= differs_since_) differs_since_ = Index(UINT64_MAX);
  } else if (agreed && index <= differs_since_) {
    for (const auto& [node, digest] : digests) {
      if (digest == *agreed) healthy_nodes_.insert(node);
    }
  } else if (std::ranges::any_of(digests, [&](const auto& d) { return d.second != own->second; })) {
    differs_since_ = std::min(differs_since_, index);
  }
}

std::optional<std::string> StateCheck::check_undecided(Index index, const Digests& digests,
                                                       const raft::Membership& membership) {
  std::string others;
  const auto own = digests.find(self_);
  if (own != digests.end() && index >= differs_since_) {
    for (const auto& [node, digest] : digests) {
      if (digest == own->second || !membership.contains(node)) continue;
      others += (others.empty() ? "" : ", ") + std::to_string(node.value());
    }
  }
  if (std::exchange(reported_, others) == others || others.empty()) return std::nullopt;
  return "the data of this node differs from that of node " + others + ", at log entry " +
         std::to_string(index.value()) +
         ". It is not certain which of them is right, so clients may get wrong answers. See "
         "docs/failures.md, \"Nodes whose data differs\"";
}

}  // namespace holdfast::replica
