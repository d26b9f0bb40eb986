// Elections: timeouts, pre-votes, votes (Raft §5.2, §5.4.1; Thesis §4.2.3, §9.6).

#include <algorithm>
#include <iterator>

#include "base/check.hpp"
#include "raft/core.hpp"

namespace holdfast::raft {

namespace {
// Whether a log that ends with `last` has all entries that this node may have acknowledged before
// it lost its disk.
bool covers_lost_entries(const Position& last, const HardState& state) {
  return is_up_to_date(last, state.votes_from);
}
}  // namespace

void Core::reset_election_timer(Instant now) {
  const auto low = static_cast<std::uint64_t>(config_.election_timeout_min.count());
  const auto high = static_cast<std::uint64_t>(config_.election_timeout_max.count());
  election_deadline_ = now + Duration(prng_.between(low, high));
}

// Several nodes may have the same reason to campaign at the same time. They wait for random times,
// so that one of them asks first and gets the votes of the others.
Instant Core::soon_after(Instant now) {
  const auto low = static_cast<std::uint64_t>(config_.peer_lost_wait_min.count());
  const auto high = static_cast<std::uint64_t>(config_.peer_lost_wait_max.count());
  return now + Duration(prng_.between(low, high));
}

// Whether this node leads, has recently heard from a leader, or has promised a lease. It then helps
// no other node to become the leader, except in a leadership transfer.
bool Core::hears_leader(Instant now) const {
  if (is_leader() || now < promised_until_) return true;
  const auto* follower = std::get_if<Follower>(&role_);
  return follower && follower->leader_heard &&
         now - *follower->leader_heard < config_.election_timeout_min;
}

// A node that does not vote in the newest membership may still have to campaign while this
// membership is not committed, because it may be the only node that has it (Thesis §4.2.2).
bool Core::may_campaign() const {
  return memberships_.is_voter_since(commit_index_, id()) &&
         covers_lost_entries(log_.last(), hard_state_);
}

void Core::become_follower(Instant now, Term term, NodeId leader) {
  const bool was_leader = is_leader();
  if (was_leader) refuse_own_reads();
  commit_limit_.reset();
  // A leader that has committed its own removal needs no notification of it.
  const bool is_settled = memberships_.current_index() <= commit_index_;
  if (was_leader && is_settled && !membership().contains(id())) removed_ = true;
  if (const auto* follower = std::get_if<Follower>(&role_)) {
    std::ranges::copy(follower->reads_asked, std::back_inserter(effects_.reads_refused));
  }
  // There is one vote per term (Raft §5.2), so a change of the role keeps the vote.
  if (term > hard_state_.term) set_term(term, NodeId());
  if (was_leader) trace("stepped down in term " + std::to_string(term.value()));
  role_.emplace<Follower>().leader = leader;
  // The election timer of a follower continues. Only a leader's message or a granted vote restarts
  // it.
  if (was_leader || leader) reset_election_timer(now);
}

void Core::ask_voters(const VoteRequest& request) {
  for (const Member& voter : membership().members) {
    if (voter.id == id() || !(voter.votes || voter.voted)) continue;
    send(voter.id, request);
  }
}

// Asks whether this node would win an election, without a change of anybody's term (Thesis §9.6).
void Core::become_pre_candidate(Instant now) {
  become_follower(now, term(), NodeId());
  reset_election_timer(now);
  if (!may_campaign()) {
    // This node may hear no leader because it was removed and the notification was lost. A leader
    // repeats that notification when it is asked for a vote. The request claims an empty log, so
    // that nobody grants it.
    return ask_voters({.term = term().next(), .pre = true});
  }
  if (is_quorum_alone()) return become_candidate(now, false);
  role_ = PreCandidate{{id()}};
  trace("asks for pre-votes for term " + std::to_string(term().value() + 1));
  ask_voters({.term = term().next(),
              .last_index = log_.last_index(),
              .last_term = log_.last_term(),
              .pre = true});
}

void Core::become_candidate(Instant now, bool forced) {
  become_follower(now, term(), NodeId());
  set_term(term().next(), id());
  reset_election_timer(now);
  // The election takes two writes: the candidate's own vote, and then those of the others.
  election_deadline_ += 2 * durability_.write_time();
  role_ = Candidate{};
  trace("campaigns in term " + std::to_string(term().value()));
  ask_voters({.term = term(),
              .last_index = log_.last_index(),
              .last_term = log_.last_term(),
              .forced = forced});
}

void Core::on(Instant now, NodeId from, const VoteRequest& request) {
  const Position last{request.last_index, request.last_term};
  const bool log_ok = is_up_to_date(last, log_.last()) && covers_lost_entries(last, hard_state_);
  if (request.pre) {
    const bool granted = request.term > term() && log_ok && !hears_leader(now);
    // A refusal contains our term, so that a candidate with an older term learns it.
    const Term answer = granted ? request.term : term();
    // Two candidates at once might split the votes. So this node lets the other one go first. If
    // both are pre-candidates already, only one of them gives way.
    if (granted) {
      election_deadline_ = std::max(election_deadline_, now + config_.heartbeat_interval);
      const bool is_ahead = last != log_.last();
      if (is_pre_candidate() && (is_ahead || from > id())) role_ = Follower{};
    }
    return send(
        from,
        VoteResponse{.term = answer, .pre = true, .granted = granted, .is_suspect = is_suspect()});
  }
  // A leader may rely on this node's promise, also if this node has learned of a newer term since.
  // A leader that transfers its leadership does not.
  const bool has_promised = now < promised_until_ && !request.forced;
  const bool free = (!voted_for() || voted_for() == from) && !has_promised;
  const bool granted = free && log_ok && !leader();  // this term has a leader already
  if (granted) {
    if (!voted_for()) set_term(term(), from);
    reset_election_timer(now);
    election_deadline_ += 2 * durability_.write_time();  // as the candidate itself waits
  }
  // The vote must be on disk before it is sent. Otherwise this node could vote again after a crash.
  send(from, VoteResponse{.term = term(), .granted = granted, .is_suspect = is_suspect()},
       durability_.hard_state_ticket());
}

void Core::on(Instant now, NodeId from, const VoteResponse& response) {
  if (!response.granted) return;
  if (response.pre) {
    auto* candidate = std::get_if<PreCandidate>(&role_);
    if (!candidate || response.term != term().next()) return;
    candidate->granted.insert(from);
    if (response.is_suspect) candidate->suspects.insert(from);
    const auto grants = [&](NodeId node) { return candidate->granted.contains(node); };
    if (has_quorum(grants)) become_candidate(now, false);
    return;
  }
  if (auto* candidate = std::get_if<Candidate>(&role_)) {
    candidate->granted.insert(from);
    if (response.is_suspect) candidate->suspects.insert(from);
  }
  count_votes(now);
}

// Our own vote counts only when it is on disk, like any other vote.
void Core::count_votes(Instant now) {
  auto* candidate = std::get_if<Candidate>(&role_);
  if (!candidate) return;
  if (durability_.is_durable(durability_.hard_state_ticket())) candidate->granted.insert(id());
  const auto grants = [&](NodeId node) { return candidate->granted.contains(node); };
  if (has_quorum(grants)) become_leader(now);
}

void Core::become_leader(Instant now) {
  Leader& leader = role_.emplace<Leader>();
  leader.term_start = log_.last_index().next();
  if (suspicion_) suspicion_->clearing = {leader.term_start, term()};
  leader.heartbeat_due = now + config_.heartbeat_interval;
  leader.committed_at = now;
  trace("leads in term " + std::to_string(term().value()));
  follow_membership(now);
  append_to_log({term(), EntryKind::kNoop, Payload()});
  leader.awaited = leader.term_start;
  broadcast_heartbeat(now);
}

void Core::peer_lost(Instant now, NodeId peer) {
  if (fault_ || !peer || is_leader() || leader() != peer) return;
  trace("the leader, node " + std::to_string(peer.value()) + ", has closed its connections");
  become_follower(now, term(), NodeId());
  election_deadline_ = std::min(election_deadline_, std::max(soon_after(now), promised_until_));
}

void Core::on(Instant now, NodeId from, const TimeoutNow&) {
  // Only the leader of this term can transfer leadership, and only to a follower of its own.
  // A suspect needs pre-votes, which prove that it has not led the next term before.
  if (leader() != from || is_leader() || !may_campaign() || is_suspect()) {
    return trace("ignored a TimeoutNow: not from the leader, or this node may not campaign");
  }
  trace("takes over leadership from node " + std::to_string(from.value()));
  become_candidate(now, true);
}

}  // namespace holdfast::raft
