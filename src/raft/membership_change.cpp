// Membership changes by joint consensus (Raft §6, Thesis §4.3).
//
//  1. The leader appends the joint membership (C_old,new). From then on each decision needs a
//     majority of both sets of voters.
//  2. When it is committed, the leader appends the new membership (C_new), which then decides
//     alone.
//  3. When that is committed, the leader notifies the removed nodes. If it was removed itself, it
//     transfers leadership.
//
// If the leader fails in between, the next leader continues. The newest membership in its log, and
// whether that is committed, tell it which step is next.

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "raft/core.hpp"

namespace holdfast::raft {

namespace {

// The first step from `current` to `target`: a joint membership if the voters differ, otherwise
// `target` itself.
Membership joint(const Membership& current, const Membership& target) {
  Membership next{.members = {}, .cluster = current.cluster};
  for (Member member : target.members) {
    const Member* before = current.find(member.id);
    member.voted = before != nullptr && before->votes;
    member.leaves = false;
    member.joins = member.joins && !member.votes;
    next.members.push_back(std::move(member));
  }
  if (!next.is_joint() && std::ranges::none_of(current.members, [&](const Member& member) {
        return member.votes && !target.contains(member.id);
      })) {
    return next;
  }
  for (Member member : current.members) {
    if (target.contains(member.id)) continue;
    member.voted = member.votes;
    member.votes = member.joins = false;
    member.leaves = true;
    next.members.push_back(std::move(member));
  }
  std::ranges::sort(next.members, {}, &Member::id);
  return next;
}

// The membership after `joiner` has become a voter and the member that it replaces was removed.
Membership with_joined(Membership membership, const Member& joiner) {
  std::erase_if(membership.members, [&](const Member& m) { return m.id == joiner.replaces; });
  for (Member& member : membership.members) {
    if (member.id != joiner.id) continue;
    member.votes = true;
    member.joins = false;
    member.replaces = NodeId();
  }
  return membership;
}

}  // namespace

// This node is elected next, and sends the entry to the other members, which then belong to the
// cluster too. Nothing else is committed before a majority has the entry.
void Core::begin_cluster(Instant now, const Membership& membership) {
  CHECK(this->membership().members.empty());
  trace("begins a new cluster: " + to_string(membership));
  become_follower(now, term().next(), NodeId());
  append_to_log({term(), EntryKind::kMembership, Payload(encode(membership))});
  election_deadline_ = is_quorum_alone() ? now : now + config_.heartbeat_interval;
}

std::expected<Index, Refusal> Core::change_membership(Instant now, const Membership& target) {
  const auto* leader = std::get_if<Leader>(&role_);
  if (!leader || fault_) return std::unexpected(Refusal::kNotLeader);
  if (leader->transfer) return std::unexpected(Refusal::kTransferring);
  // Before an entry of its own term is committed, the leader does not know whether the newest
  // membership in its log will last. (With single-server changes this rule is needed for safety:
  // without it two leaders could use majorities that have no node in common, a bug that Ongaro
  // published in 2015.)
  if (commit_index_ < leader->term_start) {
    return std::unexpected(Refusal::kNotYet);
  }
  const bool is_changing = membership().is_joint() || memberships_.current_index() > commit_index_;
  if (is_changing) return std::unexpected(Refusal::kChanging);
  const Membership next = joint(membership(), target);
  // answers() is also true for a peer that was added just now and has never answered.
  const auto is_alive = [&](NodeId node) {
    return answers(now, node) && (node == id() || leader->peers.at(node).has_answered());
  };
  // A new leader may not have heard yet from a voter that is alive.
  const auto may_be_alive = [&](NodeId node) {
    return is_alive(node) || (answers(now, node) && membership().is_voter(node));
  };
  if (!next.after_change().has_quorum(may_be_alive)) return std::unexpected(Refusal::kLosesQuorum);
  // Suspects are cleared by a commit, so the new voters must not depend on that.
  if (!next.after_change().has_quorum(is_alive, suspects()))
    return std::unexpected(Refusal::kNotYet);
  return append_membership(now, next);
}

Index Core::append_membership(Instant now, const Membership& membership) {
  CHECK(commit_index_ >= std::max(membership_index(), std::get<Leader>(role_).term_start));
  trace("the membership becomes " + to_string(membership));
  // A learner that gets another data folder has none of the entries that it has acknowledged.
  std::erase_if(std::get<Leader>(role_).peers, [&](const auto& peer) {
    const Member* before = this->membership().find(peer.first);
    const Member* after = membership.find(peer.first);
    return before != nullptr && after != nullptr && before->directory != after->directory;
  });
  append_to_log({term(), EntryKind::kMembership, Payload(encode(membership))});
  std::get<Leader>(role_).awaited = log_.last_index();
  follow_membership(now);
  // The new quorum may be smaller, so entries may be committed now without further
  // acknowledgements.
  maybe_advance_commit();
  maybe_grant_reads();
  return log_.last_index();
}

// Creates a Progress for each new member, and deletes those of removed members.
void Core::follow_membership(Instant now) {
  auto& leader = std::get<Leader>(role_);
  for (const Member& member : membership().members) {
    if (member.id == id()) continue;
    leader.to_notify.erase(member.id);
    leader.peers.try_emplace(member.id, log_.last_index().next(), now,
                             2 * config_.heartbeat_interval);
  }
  std::erase_if(leader.peers, [&](const auto& peer) {
    const bool is_gone = !membership().contains(peer.first);
    if (is_gone) leader.to_notify.insert(peer.first);
    return is_gone;
  });
}

void Core::maybe_continue_change(Instant now) {
  auto* leader = std::get_if<Leader>(&role_);
  if (!leader || memberships_.current_index() > commit_index_ ||
      commit_index_ < leader->term_start) {
    return;
  }
  for (const NodeId node : std::exchange(leader->to_notify, {})) {
    send(node, Removed{.term = term()});
  }
  if (membership().is_joint()) {
    // During a leadership transfer nothing is appended. The target would lack it and not be
    // elected.
    if (!leader->transfer) append_membership(now, membership().after_change());
  } else if (!membership().is_voter(id())) {
    step_down_after_removal(now);
  } else {
    maybe_promote(now);
  }
}

// The leader has committed a membership in which it is no voter. It transfers leadership, or steps
// down if it cannot.
void Core::step_down_after_removal(Instant now) {
  auto& leader = std::get<Leader>(role_);
  if (leader.transfer || transfer(now)) return;
  trace("this node is not a voter any more");
  become_follower(now, term(), NodeId());
}

// Makes a learner with the flag `joins` a voter when it has almost the whole log. If it lacked
// much, new entries could not be committed until it has caught up (Thesis §4.2.1).
void Core::maybe_promote(Instant now) {
  const auto& leader = std::get<Leader>(role_);
  if (leader.transfer) return;
  for (const Member& member : membership().members) {
    if (!member.joins || member.votes || !answers(now, member.id)) continue;
    if (kept_learners_.contains(member.id)) continue;
    const Progress& peer = leader.peers.at(member.id);
    const std::uint64_t lag = log_.last_index().value() - peer.match().value();
    if (peer.probing() || lag > config_.append_entries_max) continue;
    // If the change is refused, it is tried again in a later turn.
    if (change_membership(now, with_joined(membership(), member))) return;
  }
}

// A node that was removed while it was down may ask for votes when it is back. This notifies it of
// the removal.
void Core::notify_if_removed(NodeId node, const Message& message) {
  if (!std::holds_alternative<VoteRequest>(message)) return;
  if (memberships_.current_index() > commit_index_) return;
  send(node, Removed{.term = term()});
}

void Core::on(Instant, NodeId from, const Removed&) {
  if (is_leader() || membership().members.empty()) return;
  trace("was removed from the cluster, according to node " + std::to_string(from.value()));
  removed_ = true;
}

}  // namespace holdfast::raft
