// Log replication, on the leader's side; check-quorum and leadership transfer.

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/check.hpp"
#include "raft/core.hpp"

namespace holdfast::raft {

namespace {
constexpr std::size_t kRoundsKept = 1024;  // rounds whose answers may still extend the lease

std::size_t payload_bytes(std::span<const Entry> entries) {
  std::size_t bytes = 0;
  for (const Entry& entry : entries) bytes += entry.payload.size();
  return bytes;
}

std::string in_seconds(Duration time) {
  return std::to_string(time / std::chrono::seconds(1)) + " s";
}

// How long a peer may be busy with `bytes` that it has received, at 32 MB/s.
Duration handling_time(std::size_t bytes) {
  constexpr std::size_t kBytesPerMicrosecond = 32;
  return Duration(static_cast<Duration::rep>(bytes / kBytesPerMicrosecond));
}
}  // namespace

std::expected<Index, Refusal> Core::propose(Payload payload, bool is_awaited) {
  auto* leader = std::get_if<Leader>(&role_);
  if (!leader || fault_) return std::unexpected(Refusal::kNotLeader);
  if (leader->transfer) return std::unexpected(Refusal::kTransferring);
  append_to_log({term(), EntryKind::kCommand, std::move(payload)});
  if (is_awaited) leader->awaited = log_.last_index();
  return log_.last_index();
}

void Core::tick_leader(Instant now) {
  auto& leader = std::get<Leader>(role_);
  if (leader.transfer && now >= leader.transfer->deadline) {
    trace("gave up the leadership transfer to node " +
          std::to_string(leader.transfer->target.value()));
    leader.transfer.reset();
    if (!membership().is_voter(id())) return become_follower(now, term(), NodeId());
  }
  if (!leader.reads.empty() && now >= leader.reads_retry_at) broadcast_heartbeat(now);
  if (now < leader.heartbeat_due) return;
  // Check-quorum (Thesis §6.2): if no majority answers, another node may already lead. The time by
  // which this call is late does not count: this node was busy, and answers may wait to be read.
  const Instant asked_until = std::max(leader.heartbeat_due, now - config_.election_timeout_max);
  if (!has_quorum([&](NodeId node) { return answers(asked_until, node); })) {
    trace("no majority of the voters answers");
    return become_follower(now, term(), NodeId());
  }
  for (auto& [node, peer] : leader.peers) {
    if (answers(now, node)) continue;
    if (now - peer.last_heard() >= config_.snapshot_silence_max) peer.snapshot_sent = Index();
    peer.loaded.entries.clear();
  }
  if (maybe_step_down_as_stuck(now)) return;
  leader.heartbeat_due = now + config_.heartbeat_interval;
  broadcast_heartbeat(now);
}

// Heartbeats may arrive although no entry is committed: the leader's disk hangs, or the network
// loses large packets. Then another node may be a better leader. Returns true if this node has
// stepped down.
bool Core::maybe_step_down_as_stuck(Instant now) {
  auto& leader = std::get<Leader>(role_);
  if (commit_index_ != leader.commit_seen || commit_index_ == log_.last_index()) {
    leader.commit_seen = commit_index_;
    leader.committed_at = now;
  }
  const bool is_disk_stalled = durability_.stalled_for(now) >= config_.disk_stall_max;
  if (is_disk_stalled && now >= leader.disk_transfer_at && !leader.transfer && transfer(now)) {
    leader.disk_transfer_at = now + config_.disk_stall_max;
    effects_.warnings.push_back("the disk has not answered for " +
                                in_seconds(config_.disk_stall_max) + ": transferring leadership");
  }
  const Duration waited = now - leader.committed_at;
  if (waited < config_.commit_stall_max || leader.peers.empty()) return false;
  const auto waiting = log_.from(std::max(commit_index_.next(), log_.first_in_memory()));
  if (waited < config_.commit_stall_max + travel_time(payload_bytes(waiting))) return false;
  effects_.warnings.push_back(
      "no majority has stored a log entry for " + in_seconds(config_.commit_stall_max) +
      ", although the nodes answer heartbeats: this leader steps down. Check the disks, and "
      "whether large packets reach the other nodes");
  become_follower(now, term(), NodeId());
  election_deadline_ = now + 4 * config_.election_timeout_max;  // another node should lead next
  return true;
}

bool Core::answers(Instant now, NodeId node) const {
  if (node == id()) return true;
  const auto& peers = std::get<Leader>(role_).peers;
  const auto peer = peers.find(node);
  if (peer == peers.end()) return false;
  return now - peer->second.last_heard() <
         std::max(config_.election_timeout_min, handling_time(peer->second.bytes_in_flight()));
}

// Reads call this too, between the regular heartbeats. So it leaves heartbeat_due as it is, or
// reads would postpone the other duties of tick_leader().
void Core::broadcast_heartbeat(Instant now) {
  begin_round(now);
  auto& leader = std::get<Leader>(role_);
  leader.reads_retry_at = Instant::max();  // all peers are asked now
  for (auto& [node, peer] : leader.peers) send_heartbeat(now, node, peer);
}

void Core::begin_round(Instant now) {
  auto& leader = std::get<Leader>(role_);
  ++leader.round;
  if (config_.lease_reads) {
    leader.rounds_sent.push_back({leader.round, now});
    if (leader.rounds_sent.size() > kRoundsKept) leader.rounds_sent.pop_front();
  }
}

void Core::send_heartbeat(Instant now, NodeId to, Progress& peer) {
  // The peer may commit only entries that it has acknowledged. Later ones may differ from ours.
  const Index commit = std::min(commit_index_, peer.match());
  peer.commit_sent = std::max(peer.commit_sent, commit);
  const Round round = std::get<Leader>(role_).round;
  peer.heartbeat_sent(round, now);
  send(to, Heartbeat{.term = term(), .commit = commit, .round = round});
}

void Core::replicate(Instant now) {
  auto* leader = std::get_if<Leader>(&role_);
  if (!leader) return;
  leader->held_until = Instant::max();
  for (auto& [node, peer] : leader->peers) {
    if (now < peer.spare_until && is_spare(node, peer)) {
      leader->held_until = std::min(leader->held_until, peer.spare_until);
    } else {
      send_entries(now, node, peer);
    }
    const Index known = std::min(commit_index_, peer.match());
    if (peer.commit_sent < std::min(known, leader->awaited)) send_heartbeat(now, node, peer);
  }
}

// Whether the peer's new entries may wait, because a majority has committed entries without it, and
// nobody waits for them there. If another voter stalls, commits are late by at most
// Config::spare_interval: then this peer gets the entries, is part of the next majority, and is no
// longer spare.
bool Core::is_spare(NodeId node, const Progress& peer) const {
  const auto& leader = std::get<Leader>(role_);
  const bool is_streaming = !peer.probing() && !peer.snapshot_sent;
  const bool is_settled =
      !leader.transfer && !commit_limit_ && memberships_.current_index() < peer.next();
  // An acknowledgement that came before the commit would have cleared Progress::spare_until.
  const bool was_not_needed = peer.match() < commit_index_ || peer.has_acknowledged_all();
  return was_not_needed && peer.next() <= log_.last_index() && leader.awaited < peer.next() &&
         is_streaming && is_settled && membership().is_voter(node);
}

void Core::send_entries(Instant now, NodeId to, Progress& peer) {
  if (!log_.term_at(peer.next().prev())) return peer.needs_snapshot(log_.base().index);
  if (peer.next() >= log_.first_in_memory()) peer.loaded = {};
  while ((peer.next() <= log_.last_index() || peer.wants_answer()) && peer.may_send(config_)) {
    const std::span<const Entry> entries = entries_for(to, peer.next(), peer.loaded);
    if (entries.empty() && peer.next() <= log_.last_index()) return;
    AppendRequest request{.term = term(),
                          .prev_index = peer.next().prev(),
                          .prev_term = *log_.term_at(peer.next().prev()),
                          .commit = commit_index_,
                          .entries = {}};
    std::size_t bytes = 0;
    for (const Entry& entry : entries) {
      const bool full = request.entries.size() >= config_.append_entries_max ||
                        bytes + entry.payload.size() > config_.append_bytes_max;
      if (full && !request.entries.empty()) break;
      bytes += entry.payload.size();
      request.entries.push_back(entry);
    }
    const Index last = request.prev_index.plus(request.entries.size());
    peer.commit_sent = std::max(peer.commit_sent, std::min(commit_index_, last));
    send(to, std::move(request));
    peer.sent(last, bytes, now);
    if (config_.spare_interval > Duration()) peer.spare_until = now + config_.spare_interval;
  }
}

void Core::on(Instant now, NodeId from, const AppendResponse& response) {
  auto* leader = std::get_if<Leader>(&role_);
  if (!leader) return;
  const auto found = leader->peers.find(from);
  if (found == leader->peers.end()) return;
  Progress& peer = found->second;
  if (response.match > log_.last_index() || response.rejected > log_.last_index()) {
    return trace("dropped an AppendResponse about entries that do not exist");
  }
  peer.heard(now, response.match);
  if (!response.accepted) {
    peer.refused(response.rejected, log_.last_common(response.last, response.runs).next());
    return;
  }
  if (!peer.accepted(response.match, now)) return;
  if (response.match > commit_index_) peer.spare_until = Instant();  // the majority may need it
  maybe_advance_commit();
  if (peer.match() >= commit_index_) peer.snapshot_sent = Index();
  maybe_finish_transfer(from);
}

void Core::on(Instant now, NodeId from, const HeartbeatResponse& response) {
  auto* leader = std::get_if<Leader>(&role_);
  if (!leader) return;
  if (response.round > leader->round || response.received > log_.last_index()) {
    return trace("dropped a HeartbeatResponse with an impossible round or index");
  }
  const auto found = leader->peers.find(from);
  if (found == leader->peers.end()) return;
  Progress& peer = found->second;
  peer.heard(now, response.received);
  peer.heartbeat_answered(response.round, now);
  extend_lease(peer, response);
  if (const auto match_term = log_.term_at(peer.match());
      match_term && response.received < peer.match()) {
    // The peer restarted. It still has the entries, but does not know that they are equal to ours.
    send(from, AppendRequest{.term = term(),
                             .prev_index = peer.match(),
                             .prev_term = *match_term,
                             .commit = commit_index_});
  }
  maybe_grant_reads();
  maybe_finish_transfer(from);
}

void Core::link_reset(NodeId node) {
  auto* leader = std::get_if<Leader>(&role_);
  if (!leader) return;
  if (const auto peer = leader->peers.find(node); peer != leader->peers.end()) {
    peer->second.link_reset();
    // The peer may have been asked to confirm reads. Ask all peers instead.
    if (!leader->reads.empty()) leader->heartbeat_due = Instant();
  }
}

Index Core::match_of(NodeId node) const {
  const auto& peers = std::get<Leader>(role_).peers;
  const auto peer = peers.find(node);
  return peer == peers.end() ? Index() : peer->second.match();
}

Index Core::stored_index() const {
  const Index own = durability_.durable_index();
  return reached_by_quorum([&](NodeId node) { return node == id() ? own : match_of(node); });
}

void Core::maybe_advance_commit() {
  if (!is_leader()) return;
  Index majority = stored_index();
  if (commit_limit_) majority = std::min(majority, *commit_limit_);
  // Entries of earlier terms are committed only together with a later one of our term (Raft §5.4.2,
  // figure 8).
  const bool ours = log_.term_at(majority) == term();
  if (majority <= commit_index_ || !ours) return;
  commit_to(majority);
  maybe_grant_reads();
}

bool Core::is_transferring() const {
  const auto* leader = std::get_if<Leader>(&role_);
  return leader && leader->transfer;
}

bool Core::transfer(Instant now, NodeId target) {
  auto* leader = std::get_if<Leader>(&role_);
  if (!leader || leader->transfer) return false;
  if (target && !answers(now, target)) return false;
  if (!target) target = best_successor(now);
  const Member* member = membership().find(target);
  if (member == nullptr || !member->votes || !leader->peers.contains(target)) return false;
  leader->transfer = Transfer{target, now + config_.election_timeout_min, false};
  leader->heartbeat_due = std::min(leader->heartbeat_due, leader->transfer->deadline);
  maybe_finish_transfer(target);
  return true;
}

// The most caught-up voter other than this node; zero if there is none. Voters that do not answer
// come last, however much they have acknowledged.
NodeId Core::best_successor(Instant now) const {
  const auto& leader = std::get<Leader>(role_);
  NodeId best;
  std::tuple<bool, bool, Index, Instant> best_state;
  for (const auto& [node, peer] : leader.peers) {
    const Member* member = membership().find(node);
    if (member == nullptr || !member->votes) continue;
    const std::tuple state(answers(now, node), !peers_behind_.contains(node), peer.match(),
                           peer.last_heard());
    if (best && state <= best_state) continue;
    best = node;
    best_state = state;
  }
  return best;
}

// When the transfer target has the whole log, it is told to campaign. The log does not grow in the
// meantime, since proposals are refused.
void Core::maybe_finish_transfer(NodeId peer) {
  auto* leader = std::get_if<Leader>(&role_);
  if (!leader || !leader->transfer || leader->transfer->target != peer) return;
  if (leader->transfer->is_timeout_now_sent || match_of(peer) != log_.last_index()) return;
  if (commit_limit_) return;
  leader->transfer->is_timeout_now_sent = true;
  leader->lease_is_void = true;
  send(peer, TimeoutNow{.term = term()});
}

std::map<NodeId, Index> Core::matches() const {
  std::map<NodeId, Index> matches;
  if (const auto* leader = std::get_if<Leader>(&role_)) {
    for (const auto& [node, peer] : leader->peers) matches.emplace(node, peer.match());
  }
  return matches;
}

}  // namespace holdfast::raft
