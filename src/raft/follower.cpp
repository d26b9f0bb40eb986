// Log replication, on the follower's side (Raft §5.3).

#include <algorithm>

#include "base/check.hpp"
#include "raft/core.hpp"

namespace holdfast::raft {

namespace {

bool well_formed(const AppendRequest& request) {
  if (!request.prev_index != !request.prev_term) return false;
  Term floor = request.prev_term;
  for (const Entry& entry : request.entries) {
    if (!entry.term || entry.term < floor || entry.term > request.term) return false;
    const bool is_membership = entry.kind == EntryKind::kMembership;
    if (is_membership && !decode_membership(entry.payload.view())) return false;
    floor = entry.term;
  }
  return floor <= request.term && request.prev_index.value() < (std::uint64_t{1} << 62);
}

}  // namespace

// Accepts the sender as this term's leader. Returns false if the term has another leader already,
// which is impossible in Raft and sets fault_.
bool Core::follow(Instant now, NodeId leader) {
  if (is_leader() || (this->leader() && this->leader() != leader)) {
    fault_ = "two leaders in term " + std::to_string(term().value()) + ": nodes " +
             std::to_string(this->leader().value()) + " and " + std::to_string(leader.value());
    return false;
  }
  if (!this->leader()) become_follower(now, term(), leader);
  std::get<Follower>(role_).leader_heard = now;
  reset_election_timer(now);
  return true;
}

void Core::on(Instant now, NodeId from, const AppendRequest& request) {
  if (!well_formed(request)) return trace("dropped a malformed AppendRequest");
  if (!follow(now, from)) return;
  if (contradicts(request)) {
    is_contradicted_ = true;
    return trace("dropped an AppendRequest that contradicts committed entries");
  }
  if (is_disk_behind() && !request.entries.empty()) return;  // the leader sends them again
  // Entries before the base of our log are committed, and therefore equal to the leader's.
  const bool fits = log_.term_at(request.prev_index) == request.prev_term ||
                    request.prev_index < log_.base().index;
  if (!fits) return refuse_append(from, request.prev_index);
  // Entries are removed only if they conflict with the request. A late and shorter request must not
  // remove the entries after its own.
  Index index = request.prev_index;
  for (const Entry& entry : request.entries) {
    ++index;
    if (index <= commit_index_) continue;
    const auto present = log_.term_at(index);
    if (present == entry.term) continue;
    if (present) truncate_from(index);
    append_to_log(entry);
  }
  verified_ = std::max(verified_, index);
  // Only entries that this request has proved equal may be committed. Those after them may be old
  // entries that the leader does not have.
  commit_to(std::max(commit_index_, std::min(request.commit, index)));
  send(from, AppendResponse{.term = term(), .accepted = true, .match = index},
       durability_.newest_ticket());
}

void Core::truncate_from(Index index) {
  CHECK(index > commit_index_);
  // A leader whose disk was put back may replace entries that it has sent in this same term.
  verified_ = std::min(verified_, index.prev());
  log_.truncate_from(index);
  memberships_.truncate_from(index);
  durability_.log_truncated(index);
}

void Core::refuse_append(NodeId leader, Index prev_index) {
  const Index last = std::min(prev_index, log_.last_index());
  send(leader,
       AppendResponse{
           .term = term(), .rejected = prev_index, .last = last, .runs = log_.runs_until(last)});
}

void Core::on(Instant now, NodeId from, const Heartbeat& heartbeat) {
  if (!follow(now, from)) return;
  // The leader names only entries that this node has acknowledged.
  if (heartbeat.commit > log_.last_index()) {
    if (suspicion_) {
      // This heartbeat, or an acknowledgement from before the disk was put back, has arrived late.
      suspicion_ = Suspicion{.number = suspicion_->number + 1};
      return tell_suspicion(now, from);
    }
    has_forgotten_ = true;
    return trace("this node lacks log entries that it had acknowledged");
  }
  commit_to(std::max(commit_index_, std::min(heartbeat.commit, verified_)));
  // The answer waits until our term is on disk, but never for entries. Otherwise a node with a slow
  // disk would look dead.
  Duration promise{};
  if (config_.lease_reads) {
    promise = config_.election_timeout_min;
    promised_until_ = now + promise;
  }
  send(from,
       HeartbeatResponse{
           .term = term(), .round = heartbeat.round, .received = verified_, .promise = promise});
}

}  // namespace holdfast::raft
