#include "sim/monitor.hpp"

#include <algorithm>
#include <ranges>
#include <stdexcept>

#include "base/check.hpp"
#include "base/checksum.hpp"

namespace holdfast::sim {

namespace {

void require(bool holds, const char* invariant, NodeId node, const std::string& detail = {}) {
  if (holds) return;
  throw Monitor::Violation(std::string(invariant) + " (node " + std::to_string(node.value()) +
                           (detail.empty() ? "" : ", " + detail) + ")");
}

std::uint64_t checksum_of(const raft::Entry& entry) {
  return checksum(entry.payload.view(), static_cast<std::uint64_t>(entry.kind));
}

std::string at(Index index) {
  return "index " + std::to_string(index.value());
}

}  // namespace

void Monitor::disk_replaced(NodeId id) {
  replaced_[id].push_back(std::move(nodes_[id]));
  nodes_.erase(id);
  std::erase_if(vote_of_, [id](const auto& vote) { return vote.first.first == id; });
}

void Monitor::booted(NodeId id, const raft::Restored& restored) {
  if (has_given_up_) return;
  // A cluster that has committed nothing can only have a snapshot from a backup.
  const raft::Position backup = restored.snapshot.last;
  if (committed_.empty() && backup.index) {
    committed_.assign(backup.index.value(), {.term = backup.term});
    if (refusals_ != nullptr) CHECK(!refusals_->apply(backup.index, backup_entry_));
  }
  Node& node = nodes_[id];
  require(restored.hard_state.term >= node.durable.term, "a durable term was forgotten", id);
  const bool same_term = restored.hard_state.term == node.durable.term;
  require(!same_term || !node.durable.voted_for ||
              restored.hard_state.voted_for == node.durable.voted_for,
          "a durable vote was forgotten", id);
  Node now;
  now.durable_base = std::max(restored.base.index, restored.snapshot.last.index);
  const raft::Log log(restored.base, restored.on_disk, restored.entries);
  for (Index i = now.durable_base.next(); i <= log.last_index(); ++i) {
    now.durable_terms.push_back(log.term_at(i).value());
  }
  // Only committed entries are checked, since others may have been truncated and overwritten.
  for (Index i = node.durable_base.next(); i.value() <= committed_.size(); ++i) {
    const Term term = committed_[i.value() - 1].term;
    if (!has_on_disk(node, i, term)) break;
    require(has_on_disk(now, i, term), "a durable entry was forgotten", id, at(i));
  }
  check_logged_commit(id, restored, log);
  node.durable_commit = restored.logged_commit;
  node.logs_commits = static_cast<bool>(restored.logged_commit);
  node.durable = restored.hard_state;
  node.durable_base = now.durable_base;
  node.durable_terms = std::move(now.durable_terms);
  node.term = restored.hard_state.term;
  node.commit = node.applied = restored.snapshot.last.index;
  node.leads = Term();
}

void Monitor::check_logged_commit(NodeId id, const raft::Restored& restored,
                                  const raft::Log& log) const {
  const Index logged = restored.logged_commit;
  const Index stored = nodes_.at(id).durable_commit;
  require(std::max(logged, restored.snapshot.last.index) >= stored,
          "a durable commit index was forgotten", id, at(stored));
  if (logged <= log.base().index) return;
  require(logged <= committed() && log.term_at(logged) == committed_[logged.value() - 1].term,
          "the log on disk commits an entry that is not committed", id, at(logged));
}

void Monitor::made_durable(NodeId id, const std::vector<raft::Persist>& batches) {
  if (has_given_up_) return;
  Node& node = nodes_[id];
  for (const raft::Persist& batch : batches) apply(node, batch);
}

void Monitor::apply(Node& node, const raft::Persist& batch) {
  if (batch.hard_state) node.durable = *batch.hard_state;
  const bool stores_commit = !batch.entries.empty() || (batch.hard_state && !batch.reset);
  if (stores_commit) node.durable_commit = std::max(node.durable_commit, batch.committed);
  if (batch.reset) {
    node.durable_base = batch.reset->index;
    node.durable_terms.clear();
  }
  if (batch.entries.empty()) return;
  node.durable_terms.resize(batch.first.prev().value() - node.durable_base.value());
  for (const raft::Entry& entry : batch.entries) node.durable_terms.push_back(entry.term);
}

bool Monitor::has_on_disk(const Node& node, Index index, Term term) {
  if (index <= node.durable_base) return true;
  const std::size_t offset = index.value() - node.durable_base.value() - 1;
  return offset < node.durable_terms.size() && node.durable_terms[offset] == term;
}

raft::HardState Monitor::hard_state(NodeId id) const {
  const auto node = nodes_.find(id);
  return node == nodes_.end() ? raft::HardState() : node->second.durable;
}

bool Monitor::is_covered_by(NodeId id, NodeId other) const {
  const auto node = nodes_.find(id);
  const auto peer = nodes_.find(other);
  if (node == nodes_.end() || peer == nodes_.end()) return false;
  const std::vector<Term>& terms = node->second.durable_terms;
  return !terms.empty() && has_on_disk(peer->second, node->second.durable_end(), terms.back());
}

bool Monitor::has_recovered(NodeId id) const {
  const auto node = nodes_.find(id);
  const auto replaced = replaced_.find(id);
  if (replaced == replaced_.end()) return true;
  Index last;
  for (const Node& disk : replaced->second) last = std::max(last, disk.durable_end());
  if (!last) return true;
  return node != nodes_.end() && last <= committed() &&
         has_on_disk(node->second, last, committed_[last.value() - 1].term);
}

void Monitor::written(const raft::Core& core, const std::vector<raft::Persist>& batches) {
  if (has_given_up_) return;
  const Node& node = nodes_[core.id()];
  for (const raft::Persist& batch : batches) {
    check_log(batch, core);
    require(!node.logs_commits || batch.committed >= node.commit, "a batch lacks the commit index",
            core.id(), at(node.commit));
  }
}

void Monitor::sent(Instant now, const raft::Core& core,
                   const std::vector<replica::Outgoing>& messages) {
  if (has_given_up_) return;
  for (const replica::Outgoing& outgoing : messages) {
    const auto* message = std::get_if<raft::Message>(&outgoing.message);
    if (message != nullptr) check_message(now, core, outgoing.to, *message);
    if (const auto* request = std::get_if<wire::LeaseRequest>(&outgoing.message))
      lease_requests_.try_emplace({core.id(), request->asked_at}, now);
    // A grant counts from its request. The leader may be paused before it sends the grant.
    if (const auto* grant = std::get_if<wire::LeaseGrant>(&outgoing.message)) {
      const Instant end = lease_requests_[{outgoing.to, grant->asked_at}] + grant->lasts;
      leases_[core.id()] = std::max(leases_[core.id()], {grant->term, end});
    }
  }
}

void Monitor::turn_ended(Program& program) {
  if (has_given_up_) return;
  const raft::Core& core = program.core();
  const NodeId id = core.id();
  Node& node = nodes_[id];
  require(!core.fault(), "the node detected a safety violation", id, core.fault().value_or(""));
  core.check_invariants();
  require(core.term() >= node.term, "the term went back", id);
  node.term = core.term();
  check_leader(core, node);
  check_commits(core, node);
  check_snapshot(core);
  check_state(program, node);
  if (program.node() != nullptr) node.logs_commits = true;
}

// Several nodes may begin a cluster, for example because the first one has lost its disk before any
// other node had the first entry. The logs of these clusters differ.
void Monitor::check_log(const raft::Persist& batch, const raft::Core& core) {
  const raft::Log& log = core.log();
  // A later batch of the same turn may have overwritten entries of this one. The log has the newest
  // entries, so the others are skipped.
  Index index = batch.first;
  for (const raft::Entry& entry : batch.entries) {
    const Index before = index.prev();
    const auto previous = log.term_at(before);
    if (log.term_at(index) == entry.term && previous) {
      const EntrySummary summary{checksum_of(entry), *previous, entry};
      const auto [known, is_new] =
          entries_.try_emplace({core.membership().cluster, index, entry.term}, summary);
      require(is_new || (known->second.checksum == summary.checksum &&
                         known->second.previous_term == summary.previous_term),
              "log matching: two entries of one index and term", NodeId(), at(index));
    }
    ++index;
  }
}

void Monitor::check_leader(const raft::Core& core, Node& node) {
  if (!core.is_leader()) {
    node.leads = Term();
    return;
  }
  const auto [known, is_new] =
      leader_of_.emplace(std::pair(core.membership().cluster, core.term()), core.id());
  require(known->second == core.id(), "election safety: two leaders in a term", core.id(),
          "term " + std::to_string(core.term().value()));
  // A node may learn late that it was elected, when a later leader has committed entries already.
  if (is_new && !committed_.empty() && core.term() >= committed_.back().term) {
    const Index last(committed_.size());
    require(core.log().term_at(last) == committed_.back().term,
            "leader completeness: a new leader lacks a committed entry", core.id(), at(last));
  }
  if (node.leads == core.term()) {
    require(core.log().last_index() >= node.leader_end &&
                (node.leader_end <= core.log().base().index ||
                 core.log().term_at(node.leader_end) == core.term()),
            "leader append-only: a leader's log shrank", core.id());
  }
  node.leads = core.term();
  node.leader_end = core.log().last_index();
}

void Monitor::check_commits(const raft::Core& core, Node& node) {
  const Index commit = core.commit_index();
  require(commit >= node.commit, "the commit index went back", core.id());
  require(core.log().base().index.value() <= committed_.size(),
          "a snapshot contains entries that are not committed", core.id());
  const std::uint64_t cluster = core.membership().cluster;
  // A node that has only the data of a backup belongs to no cluster yet.
  const bool has_committed = commit > node.commit && cluster != 0;
  if (has_committed && cluster_ == 0) cluster_ = cluster;
  require(!has_committed || cluster == cluster_, "two clusters have committed entries", core.id());
  const Index first = std::max(node.commit, core.log().base().index).next();
  for (Index index = first; index <= commit; ++index) {
    const CommittedEntry committed = committed_entry(core, index);
    if (index.value() > committed_.size()) {
      committed_.push_back(committed);
      // This is the first node that is seen to have committed the entry. It may be a follower, if
      // its leader has sent the commit index already.
      check_durable(core, index, committed.term);
      if (refusals_ != nullptr) replay(core, index, committed.term);
    } else {
      require(committed_[index.value() - 1] == committed,
              "state-machine safety: two entries committed at one index", core.id(), at(index));
    }
  }
  node.commit = commit;
}

// The log may have evicted the entry from memory in the same turn. The entry is then known from
// when the node gave it to its disk.
Monitor::CommittedEntry Monitor::committed_entry(const raft::Core& core, Index index) const {
  const raft::Log& log = core.log();
  if (index >= log.first_in_memory()) return {log.at(index).term, checksum_of(log.at(index))};
  const Term term = log.term_at(index).value();
  const auto written = entries_.find({core.membership().cluster, index, term});
  require(written != entries_.end(), "an entry was evicted that was never written", core.id(),
          at(index));
  return {term, written->second.checksum};
}

// The nodes must reach the same state as the monitor's replica, wherever they pause in an entry.
void Monitor::replay(const raft::Core& core, Index index, Term term) {
  const raft::Entry& entry = index >= core.log().first_in_memory()
                                 ? core.log().at(index)
                                 : entries_.at({core.membership().cluster, index, term}).entry;
  const bool is_command = entry.kind == raft::EntryKind::kCommand;
  if (const auto wrong = refusals_->apply(index, is_command ? entry.payload.view() : "")) {
    throw Violation(*wrong);
  }
  digests_.emplace(index, refusals_->digest());
}

void Monitor::check_snapshot(const raft::Core& core) const {
  const raft::Position last = core.snapshot();
  if (!last.index) return;
  require(last.index.value() <= committed_.size() &&
              committed_[last.index.value() - 1].term == last.term,
          "a snapshot does not match the committed entries", core.id(), at(last.index));
}

void Monitor::check_durable(const raft::Core& core, Index index, Term term) const {
  // One or two membership changes may have come into force in this same turn, after the entry was
  // committed. So a majority of an earlier membership in the log is sufficient too.
  bool is_on_disks = is_on_disks_of(core.membership(), index, term);
  for (Index i = index; !is_on_disks && i <= core.log().last_index(); ++i) {
    is_on_disks = is_on_disks_of(core.membership_at(i), index, term);
  }
  require(is_on_disks, "a committed entry is not on the disks of a majority", NodeId(), at(index));
}

// Whether the node has, or had, this entry on disk. Disks that were replaced since are included,
// because the entry may have been committed before that.
bool Monitor::had_on_disk(NodeId id, Index index, Term term) const {
  const auto has = [&](const Node& node) { return has_on_disk(node, index, term); };
  if (const auto node = nodes_.find(id); node != nodes_.end() && has(node->second)) return true;
  const auto replaced = replaced_.find(id);
  return replaced != replaced_.end() && std::ranges::any_of(replaced->second, has);
}

// Whether a majority of each set of voters has, or had, this entry on disk.
bool Monitor::is_on_disks_of(const raft::Membership& membership, Index index, Term term) const {
  const auto is_on_majority = [&](bool raft::Member::*counts) {
    std::size_t voters = 0, have = 0;
    for (const raft::Member& member : membership.members) {
      if (!(member.*counts)) continue;
      ++voters;
      if (had_on_disk(member.id, index, term)) ++have;
    }
    return 2 * have > voters;
  };
  return is_on_majority(&raft::Member::votes) && is_on_majority(&raft::Member::voted);
}

void Monitor::check_message(Instant now, const raft::Core& core, NodeId to,
                            const raft::Message& message) {
  const NodeId id = core.id();
  const Node& node = nodes_[id];
  if (const auto* vote = std::get_if<raft::VoteResponse>(&message); vote && vote->granted) {
    check_vote(now, id, {to, vote->term, vote->pre});
    require(vote->pre || node.durable.has_voted(vote->term, to),
            "a vote was sent before it was on disk", id);
  }
  if (const auto* ack = std::get_if<raft::AppendResponse>(&message); ack && ack->accepted) {
    // Until the term changes, the node's log is equal to the leader's up to this entry. The disk
    // may still have an older entry at the same index.
    const auto term = core.term() == ack->term ? core.log().term_at(ack->match) : std::nullopt;
    const bool is_there =
        term ? has_on_disk(node, ack->match, *term) : ack->match <= node.durable_end();
    require(is_there && node.durable.term == ack->term,
            "an entry was acknowledged before it was on disk", id, at(ack->match));
  }
  if (const auto* request = std::get_if<raft::VoteRequest>(&message)) {
    // A node that may not campaign asks for pre-votes too, but claims that its log is empty.
    const raft::Position last{request->last_index, request->last_term};
    require((request->pre && !last.index) || is_up_to_date(last, node.durable.votes_from),
            "a node that had lost its data campaigned too early", id, at(last.index));
    const Campaign campaign{id, request->term, request->pre};
    raft::VoteRequest& known = campaigns_.try_emplace(campaign, *request).first->second;
    // A node may ask for pre-votes several times, with a longer log each time.
    if (is_up_to_date(last, {known.last_index, known.last_term})) known = *request;
    if (!request->pre) check_vote(now, id, campaign);
  }
  if (const auto* heartbeat = std::get_if<raft::Heartbeat>(&message)) {
    if (core.config().lease_reads) {
      rounds_sent_.try_emplace({heartbeat->term, heartbeat->round}, now);
    }
  }
  if (const auto* answer = std::get_if<raft::HeartbeatResponse>(&message)) {
    note_lease(core, *answer);
  }
}

// Checks a vote, or a pre-vote, of node `id`. The candidate may be the node itself.
void Monitor::check_vote(Instant now, NodeId id, const Campaign& campaign) {
  if (!campaign.pre) {
    const auto vote = vote_of_.emplace(std::pair(id, campaign.term), campaign.candidate).first;
    require(vote->second == campaign.candidate, "two votes in a term", id);
  }
  const auto asked = campaigns_.find(campaign);
  require(asked != campaigns_.end(), "a vote for a node that has not asked for it", id);
  const raft::VoteRequest& request = asked->second;
  require(is_up_to_date({request.last_index, request.last_term}, nodes_[id].durable.votes_from),
          "a node that had lost its data voted too early", id, at(request.last_index));
  if (!request.forced) check_lease(now, id, campaign.term);
}

void Monitor::check_lease(Instant now, NodeId id, Term term) const {
  const auto lease = leases_.find(id);
  if (lease == leases_.end()) return;
  const auto [leader_term, end] = lease->second;
  require(term <= leader_term || now >= end, "a vote breaks the promise of a lease", id,
          "term " + std::to_string(term.value()));
}

// A leader counts a promise from the time when it sent the heartbeat. It shortens the promise,
// because the clocks of two nodes may differ in speed. So this monitor can use the true time.
void Monitor::note_lease(const raft::Core& core, const raft::HeartbeatResponse& response) {
  if (response.promise <= Duration()) return;
  const Duration lease = response.promise * (100 - core.config().lease_drift_percent) / 100;
  const Instant end = rounds_sent_[{response.term, response.round}] + lease;
  auto& newest = leases_[core.id()];
  newest = std::max(newest, {response.term, end});
}

void Monitor::check_state(Program& program, Node& node) {
  const NodeId id = program.core().id();
  require(program.pending_bytes() <= pending_bytes_max_, "waiting requests take too much memory",
          id);
  const Index applied = program.applied_index();
  require(applied >= node.applied && applied <= node.commit, "the applied index is out of order",
          id);
  if (applied == node.applied || program.is_inside_entry()) return;
  node.applied = applied;
  const std::uint64_t digest = program.digest();
  require(digests_.emplace(applied, digest).first->second == digest,
          "replicas differ: two states after the same entries", id, at(applied));
}

}  // namespace holdfast::sim
