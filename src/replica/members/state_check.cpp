#include "replica/members/state_check.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "base/patience.hpp"

namespace holdfast::replica {

namespace {

// Beyond this number, the oldest checkpoint is dropped, unless nodes disagree about it.
constexpr std::size_t kCheckpointsKept = 8;
constexpr Duration kTimeForVotes = std::chrono::seconds(1);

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

// Returns the first entry at which any of the opponents differed, or zero if there are none.
Index first_difference(const std::map<NodeId, Index>& opponents) {
  return opponents.empty() ? Index() : std::ranges::min(opponents | std::views::values);
}

}  // namespace

StateCheck::StateCheck(NodeId self, const std::optional<storage::Doubt>& doubt, Index snapshot)
    : self_(self), stored_(doubt) {
  if (!doubt) return;
  for (const NodeId node : doubt->opponents) opponents_[node] = doubt->since;
  is_overdue_ = true;
  is_copy_ = doubt->is_copy;
  if (doubt->digest == 0) return;
  differs_since_ = doubt->since;
  // If the snapshot is older, the entries are applied again, perhaps with the right result.
  if (snapshot >= doubt->since) checkpoints_[doubt->since][self_] = doubt->digest;
}

void StateCheck::add(NodeId node, const wire::StateDigest& state,
                     const raft::Membership& membership) {
  Digests& digests = checkpoints_[state.index];
  digests[node] = state.digest;
  compare(state.index, digests, membership);
  if (checkpoints_.size() <= kCheckpointsKept) return;
  const Index disputed = first_difference(opponents_);
  checkpoints_.erase(std::ranges::find_if(checkpoints_, [&](const auto& checkpoint) {
    return checkpoint.first != differs_since_ && checkpoint.first != disputed;
  }));
}

void StateCheck::compare(Index index, const Digests& digests, const raft::Membership& membership) {
  const auto own = digests.find(self_);
  if (own == digests.end()) return;
  Digests votes = digests;
  if (is_copy_) votes.erase(self_);
  const auto agreed = agreed_digest(votes, membership);
  bool differs = false;
  for (const auto& [node, digest] : digests) {
    differs |= digest != own->second;
    if (node != self_ && membership.contains(node)) note_digest(node, index, digest == own->second);
  }
  if (agreed == own->second) {
    if (index >= differs_since_) differs_since_ = Index(UINT64_MAX);
    std::erase_if(opponents_, [&](const auto& opponent) {
      return peers_[opponent.first].is_outvoted = opponent.second <= index;
    });
  } else if (agreed && index <= differs_since_) {
    for (const auto& [node, digest] : digests) {
      if (digest == *agreed) healthy_nodes_.insert(node);
    }
  } else if (differs) {
    differs_since_ = std::min(differs_since_, index);
  }
}

// Each digest depends on all earlier ones, so an agreement also settles the entries before it.
void StateCheck::note_digest(NodeId node, Index index, bool is_equal) {
  Peer& peer = peers_[node];
  if (index <= peer.agreed_at) return;
  const auto opponent = opponents_.find(node);
  if (!is_equal) {
    if (peer.is_outvoted) return;
    opponents_[node] = opponent == opponents_.end() ? index : std::min(opponent->second, index);
  } else if (opponent == opponents_.end() || index >= opponent->second) {
    peer.agreed_at = index;
    peer.is_outvoted = false;
    opponents_.erase(node);
  }
}

void StateCheck::receive(NodeId peer, const wire::Report& report,
                         std::optional<wire::StateDigest> own, const raft::Membership& membership) {
  forget_former_members(peer, membership);
  const auto take = [&](const wire::StateDigest& state) {
    if (!report.abstains) return add(peer, state, membership);
    if (own_digest(state.index) == state.digest) note_digest(peer, state.index, true);
  };
  std::ranges::for_each(report.digests, take);
  if (report.serving) {
    peers_[peer].doubts_since = report.doubts_since;
    peers_[peer].opponents = report.opponents;
  }
  if (!own || !report.state || report.state->index != own->index) return;
  add(self_, *own, membership);
  take(*report.state);
}

// A node that joins does not know the members yet, so the sender of a report is not forgotten.
void StateCheck::forget_former_members(NodeId sender, const raft::Membership& membership) {
  std::erase_if(peers_, [&](const auto& peer) {
    if (peer.first == sender || membership.members.empty() || membership.contains(peer.first))
      return false;
    for (Digests& digests : checkpoints_ | std::views::values) digests.erase(peer.first);
    return true;
  });
}

std::optional<std::uint64_t> StateCheck::own_digest(Index index) const {
  const auto checkpoint = checkpoints_.find(index);
  if (checkpoint == checkpoints_.end() || !checkpoint->second.contains(self_)) return std::nullopt;
  return checkpoint->second.at(self_);
}

// A cluster in doubt has no writers, so it reaches no further checkpoint. Its nodes therefore
// repeat their digests of the disputed entries, and also compare their present states.
void StateCheck::add_to(wire::Report& report, std::optional<wire::StateDigest> own,
                        bool is_complete) const {
  report.abstains = (is_damaged() || is_copy_) && (is_complete || !report.digests.empty());
  if (!is_complete) return;
  report.doubts_since = first_difference(opponents_);
  std::ranges::copy(opponents_ | std::views::keys, std::back_inserter(report.opponents));
  std::set<Index> disputed{report.doubts_since};
  for (const Peer& peer : peers_ | std::views::values) disputed.insert(peer.doubts_since);
  disputed.erase(Index());
  for (const Index index : disputed) {
    if (const auto digest = own_digest(index)) report.digests.push_back({index, *digest});
  }
  if (!disputed.empty()) report.state = own;
}

void StateCheck::begin_again(NodeId source) {
  checkpoints_.clear();
  differs_since_ = Index();
  opponents_.clear();
  healthy_nodes_.clear();
  for (Peer& peer : peers_ | std::views::values) peer.agreed_at = Index();
  const Peer& sender = peers_[source];
  for (const NodeId node : sender.opponents) {
    if (node != self_) opponents_[node] = sender.doubts_since;
  }
  is_copy_ = !opponents_.empty();
}

std::optional<std::string> StateCheck::step(Instant now, const raft::Membership& membership) {
  if (opponents_.empty() && !votes_due_ && !is_overdue_ && !is_damaged()) return std::nullopt;
  std::erase_if(opponents_, [&](const auto& node) { return !membership.contains(node.first); });
  if (opponents_.empty()) {
    votes_due_.reset();
    is_overdue_ = is_copy_ = false;
  } else if (!votes_due_) {
    votes_due_ = now + stretched(kTimeForVotes);
  } else if (now >= *votes_due_ && !std::exchange(is_overdue_, true)) {
    // In a tie, the opponents are in doubt too, so their copies don't vote. A majority that forms
    // at this entry may therefore decide, even if none has ever agreed with this node.
    const auto disputed = checkpoints_.find(first_difference(opponents_));
    const bool is_tie =
        disputed != checkpoints_.end() && !agreed_digest(disputed->second, membership);
    if (is_tie && !is_copy_ && !differs_since_) differs_since_ = disputed->first;
  }
  const std::string text = objection();
  if (std::exchange(reported_, text) == text || text.empty()) return std::nullopt;
  if (is_damaged()) {
    return text +
           ". Probably its memory is faulty: test it. This node answers no clients until it has "
           "the data of the others";
  }
  return text +
         ". This node answers no clients. Start the nodes that are down, or remove the faulty "
         "one; see docs/failures.md, \"Nodes whose data differs\"";
}

std::string StateCheck::objection() const {
  if (is_damaged())
    return "the data of this node differs from that of a majority after the same log entries";
  if (!may_be_wrong()) return {};
  const auto numbers = opponents_ | std::views::keys | std::views::transform(&NodeId::value);
  return fmt::format(
      "the data of this node differs from that of node {}, at log entry {}, and it is not certain "
      "which is right",
      fmt::join(numbers, ", "), first_difference(opponents_).value());
}

std::optional<std::optional<storage::Doubt>> StateCheck::take_changed_doubt() {
  std::optional<storage::Doubt> doubt;
  if (!opponents_.empty()) {
    const Index since = first_difference(opponents_);
    doubt = {.since = since, .is_copy = is_copy_};
    if (since <= differs_since_) doubt->digest = own_digest(since).value_or(0);
    for (const NodeId node : opponents_ | std::views::keys) doubt->opponents.insert(node);
  }
  if (doubt == stored_) return std::nullopt;
  stored_ = doubt;
  return std::optional<std::optional<storage::Doubt>>(std::in_place, std::move(doubt));
}

}  // namespace holdfast::replica
