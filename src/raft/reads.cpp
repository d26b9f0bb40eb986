// Linearizable reads without log entries: ReadIndex (Thesis §6.4).
//
//  1. The leader notes its commit index for the read. It first waits until an entry of its own term
//     is committed, since before that it does not know what earlier leaders have committed.
//  2. It sends a round of heartbeats, which all reads of a turn share. The answers of a majority
//     prove that no newer leader had been elected when the reads arrived.
//  3. The read is answered from a state that has applied the noted index.
//
// A follower's request replaces step 2 if that follower and the leader are a quorum: it was sent
// after the reads had arrived, and has the leader's term. So does a lease: a majority has promised
// in advance not to elect another leader.

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "raft/core.hpp"

namespace holdfast::raft {

namespace {
constexpr std::size_t kReadsAskedMax = 1024;    // unanswered requests to the leader
constexpr std::uint64_t kRoundsUnanswered = 8;  // after so many rounds, all peers are asked
constexpr Duration kPromiseMax = std::chrono::hours(1);
}  // namespace

void Core::read(std::uint64_t read_id) {
  if (auto* leader = std::get_if<Leader>(&role_); leader && !fault_) {
    leader->reads.push_back({.from = {}, .read_id = read_id, .index = {}, .round = {}});
    return;
  }
  auto* follower = std::get_if<Follower>(&role_);
  if (!follower || !follower->leader || fault_) {
    effects_.reads_refused.push_back(read_id);
    return;
  }
  auto& asked = follower->reads_asked;
  if (asked.size() >= kReadsAskedMax) {
    // Some answers must have been lost, most likely the one to the oldest request.
    effects_.reads_refused.push_back(*asked.begin());
    asked.erase(asked.begin());
  }
  asked.insert(read_id);
  send(follower->leader, ReadIndexRequest{.term = term(), .read_id = read_id});
}

void Core::on(Instant, NodeId from, const ReadIndexRequest& request) {
  auto* leader = std::get_if<Leader>(&role_);
  if (!leader) return send(from, ReadIndexResponse{.term = term(), .read_id = request.read_id});
  PendingRead read{.from = from, .read_id = request.read_id, .index = {}, .round = {}};
  const bool is_confirmed = has_quorum([&](NodeId node) { return node == id() || node == from; });
  const bool knows_commit = commit_index_ >= leader->term_start;
  if (!is_confirmed || !knows_commit) return leader->reads.push_back(read);
  read.index = commit_index_;
  answer_read(read, true);
}

void Core::on(Instant now, NodeId from, const ReadIndexResponse& response) {
  // A request gets one answer, from the leader to which it was sent. Others are late or repeated.
  auto* follower = std::get_if<Follower>(&role_);
  if (!follower || follower->leader != from) return;
  const std::uint64_t read_id = response.read_id;
  if (follower->reads_asked.erase(read_id) == 0) return;
  if (response.granted) {
    // A heartbeat would commit only what this node has on disk, which takes another round trip.
    commit_to(std::max(commit_index_, std::min(response.index, verified_)));
    effects_.reads_granted.push_back({read_id, response.index, response.time_ms});
  } else {
    // The sender does not lead any more. This node need not wait for its election timeout.
    effects_.reads_refused.push_back(read_id);
    become_follower(now, term(), NodeId());
  }
}

// Extends the lease (Thesis §6.4.1). A promise counts from the time when the heartbeat was sent,
// not from the time when the answer arrived: a leader that was paused in between would believe an
// old answer to be new.
void Core::extend_lease(Progress& peer, const HeartbeatResponse& response) {
  auto& leader = std::get<Leader>(role_);
  if (!config_.lease_reads || response.promise <= Duration()) return;
  const auto sent =
      std::ranges::lower_bound(leader.rounds_sent, response.round, {}, &SentRound::round);
  if (sent == leader.rounds_sent.end() || sent->round != response.round) return;
  const Duration promise = std::min(response.promise, kPromiseMax);
  const Duration lease = promise * (100 - config_.lease_drift_percent) / 100;
  peer.lease_until = std::max(peer.lease_until, sent->sent + lease);
}

// The last voter of a cluster forgets its promise in a restart, so a leader that leaves has no
// lease.
Instant Core::lease_end() const {
  const auto* leader = std::get_if<Leader>(&role_);
  if (!leader || fault_ || !config_.lease_reads || leader->lease_is_void) return {};
  if (commit_index_ < leader->term_start || !membership().is_voter(id())) return {};
  return reached_by_quorum([&](NodeId node) {
    if (node == id()) return Instant::max();
    const auto peer = leader->peers.find(node);
    return peer == leader->peers.end() ? Instant() : peer->second.lease_until;
  });
}

void Core::start_reads(Instant now) {
  auto* leader = std::get_if<Leader>(&role_);
  if (!leader || leader->reads.empty() || leader->reads.back().round) return;
  if (commit_index_ < leader->term_start) return;
  if (now < lease_end()) {
    std::erase_if(leader->reads, [this](PendingRead& read) {
      if (read.round) return false;
      read.index = commit_index_;
      answer_read(read, true);
      return true;
    });
    return;
  }
  ask_for_reads(now);
  for (auto read = leader->reads.rbegin(); read != leader->reads.rend() && !read->round; ++read) {
    read->index = commit_index_;
    read->round = leader->round;
  }
  maybe_grant_reads();
}

// Sends the heartbeats that confirm the reads. If enough peers have no entries to write, only as
// many are asked as a majority takes, namely those that answer soonest. If they do not answer, all
// peers are asked: when reads_retry_at has come, or after a few more rounds.
void Core::ask_for_reads(Instant now) {
  auto& leader = std::get<Leader>(role_);
  const Round oldest = leader.reads.front().round;
  const bool is_late = oldest && leader.round.value() - oldest.value() >= kRoundsUnanswered;
  const auto is_free = [&](NodeId node) {
    if (node == id() || commit_index_ == log_.last_index()) return true;
    const auto peer = leader.peers.find(node);
    return peer != leader.peers.end() && now < peer->second.spare_until &&
           peer->second.has_acknowledged_all();
  };
  if (is_late || !has_quorum(is_free)) return broadcast_heartbeat(now);
  begin_round(now);
  std::vector<std::pair<Duration, NodeId>> voters;
  for (const auto& [node, peer] : leader.peers) {
    if (!membership().is_voter(node) || !is_free(node)) continue;
    voters.emplace_back(peer.expected_answer_time(now), node);
  }
  std::ranges::sort(voters);
  std::set<NodeId> asked{id()};
  Duration timeout{};
  const auto is_asked = [&](NodeId node) { return asked.contains(node); };
  for (auto next = voters.begin(); next != voters.end() && !has_quorum(is_asked); ++next) {
    asked.insert(next->second);
    Progress& peer = leader.peers.at(next->second);
    timeout = std::max(timeout, peer.answer_timeout());
    send_heartbeat(now, next->second, peer);
  }
  leader.reads_retry_at = std::min(oldest ? leader.reads_retry_at : Instant::max(), now + timeout);
}

void Core::maybe_grant_reads() {
  auto* leader = std::get_if<Leader>(&role_);
  if (!leader || leader->reads.empty()) return;
  const Round confirmed = reached_by_quorum([&](NodeId node) {
    if (node == id()) return leader->round;
    const auto peer = leader->peers.find(node);
    return peer == leader->peers.end() ? Round() : peer->second.round_confirmed();
  });
  const auto done = std::ranges::find_if(leader->reads, [&](const PendingRead& read) {
    return !read.round || read.round > confirmed;
  });
  for (auto read = leader->reads.begin(); read != done; ++read) answer_read(*read, true);
  if (done == leader->reads.begin()) return;
  leader->reads.erase(leader->reads.begin(), done);
  // The peers that were asked do answer. The next round gets a new time limit.
  leader->reads_retry_at = Instant::max();
}

void Core::answer_read(const PendingRead& read, bool granted) {
  CHECK(!granted || read.index >= std::get<Leader>(role_).term_start);
  if (read.from) {
    send(read.from,
         ReadIndexResponse{
             .term = term(), .read_id = read.read_id, .granted = granted, .index = read.index});
    if (auto* leader = std::get_if<Leader>(&role_); leader && granted) {
      leader->awaited = std::max(leader->awaited, read.index);
    }
  } else if (granted) {
    effects_.reads_granted.push_back({read.read_id, read.index});
  } else {
    effects_.reads_refused.push_back(read.read_id);
  }
}

// A leader that steps down cannot confirm its reads. The callers may ask the next leader.
void Core::refuse_own_reads() {
  auto& leader = std::get<Leader>(role_);
  for (const PendingRead& read : leader.reads) answer_read(read, false);
  leader.reads.clear();
}

}  // namespace holdfast::raft
