// Nodes whose disks were put back to an earlier state. Such a *suspect* may have forgotten votes
// and acknowledgements, so a majority with it need not overlap an earlier majority in any node that
// remembers. Suspects therefore count only as Membership::reached_by_quorum() describes: for votes,
// commits, reads and leases.
//
// A suspect is cleared in these steps:
//
//  1. It answers a leader only with a SuspicionRequest, so no leader counts it by mistake.
//  2. The leader forgets what the suspect has acknowledged, appends an empty entry, and names that
//     entry in its SuspicionResponse. The suspect then follows this leader like any other node.
//  3. The entry is committed by a quorum that does not rely on the suspect's memory. So the leader
//     has all earlier commits, and no candidate can win any more with a vote that the suspect has
//     forgotten, because that candidate's log lacks the entry.
//  4. The suspect has the committed entry on its disk, and counts again.

#include <algorithm>
#include <utility>

#include "raft/core.hpp"

namespace holdfast::raft {

void Core::hold_back(Instant now, bool holds) {
  if (std::exchange(is_held_back_, holds) && !holds)
    election_deadline_ = std::max(election_deadline_, soon_after(now));
}

// The node that has the lost entries may return. If its last term were as high as the new leader's,
// it could be elected, or its log could look like the new one.
void Core::accept_loss(Instant now) {
  constexpr std::uint64_t kTermsSkipped = 1'000'000;
  if (fault_ || !suspicion_) return;
  suspicion_.reset();
  become_follower(now, term().plus(kTermsSkipped), NodeId());
  election_deadline_ = std::max(soon_after(now), promised_until_);
}

std::set<NodeId> Core::suspects() const {
  std::set<NodeId> suspects;
  if (const auto* leader = std::get_if<Leader>(&role_)) {
    for (const auto& [node, suspect] : leader->suspects) {
      if (commit_index_ < suspect.clearing) suspects.insert(node);
    }
  }
  if (const auto* candidate = std::get_if<Candidate>(&role_)) suspects = candidate->suspects;
  if (const auto* candidate = std::get_if<PreCandidate>(&role_)) suspects = candidate->suspects;
  if (suspicion_) suspects.insert(id());
  return suspects;
}

bool Core::must_tell_suspicion() const {
  return suspicion_ && (!suspicion_->clearing.index || suspicion_->clearing.term != term());
}

void Core::tell_suspicion(Instant now, NodeId leader) {
  become_follower(now, term(), NodeId());
  reset_election_timer(now);
  send(leader, SuspicionRequest{.term = term(), .number = suspicion_->number});
}

void Core::on(Instant now, NodeId from, const SuspicionRequest& request) {
  auto* leader = std::get_if<Leader>(&role_);
  // The log must not grow during a transfer. The suspect asks again after the next heartbeat.
  if (leader == nullptr || leader->transfer || !leader->peers.contains(from)) return;
  Suspect& suspect = leader->suspects[from];
  if (suspect.number != request.number || !suspect.clearing) {
    trace("the disk of node " + std::to_string(from.value()) + " was put back");
    leader->peers.erase(from);
    follow_membership(now);
    append_to_log({term(), EntryKind::kNoop, Payload()});
    suspect = {.number = request.number, .clearing = log_.last_index()};
    leader->awaited = suspect.clearing;
  }
  send(from,
       SuspicionResponse{.term = term(), .number = suspect.number, .clearing = suspect.clearing});
}

void Core::on(Instant now, NodeId from, const SuspicionResponse& response) {
  if (!must_tell_suspicion() || response.number != suspicion_->number) return;
  if (follow(now, from)) suspicion_->clearing = {response.clearing, term()};
}

void Core::maybe_clear_suspicion() {
  if (!suspicion_ || must_tell_suspicion()) return;
  if (std::min(commit_index_, durable_index()) < suspicion_->clearing.index) return;
  trace("has caught up since its disk was put back, and counts again");
  suspicion_.reset();
}

}  // namespace holdfast::raft
