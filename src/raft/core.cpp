#include "raft/core.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.hpp"
#include "base/overload.hpp"

namespace holdfast::raft {

namespace {
constexpr Term kTermEnd(std::uint64_t{1} << 62);  // terms are lower, so next() cannot overflow

bool is_of_leader(const Message& message) {
  return std::holds_alternative<AppendRequest>(message) ||
         std::holds_alternative<Heartbeat>(message);
}
}  // namespace

Core::Core(Config config, Restored restored, Instant now)
    : config_(std::move(config)),
      prng_(config_.seed),
      hard_state_(restored.hard_state),
      log_(restored.base, restored.on_disk, std::move(restored.entries)),
      snapshot_(restored.snapshot.last),
      snapshot_terms_(std::move(restored.snapshot.terms)),
      commit_index_(snapshot_.index),
      handed_out_(snapshot_.index),
      durability_(log_.last_index()),
      logs_commits_(restored.logged_commit) {
  if (restored.suspicion != 0) suspicion_ = Suspicion{.number = restored.suspicion};
  Membership first = std::move(restored.snapshot.membership);
  if (first.members.empty()) first = Membership::of(config_.voters);
  memberships_ = MembershipLog(snapshot_.index, std::move(first));
  CHECK(log_.base().index <= snapshot_.index);
  if (log_.term_at(snapshot_.index) != snapshot_.term) {
    reset_log(snapshot_);
  } else if (!log_.term_at(log_.base().index)) {
    effects_.dropped.push_back(log_.compact_to(snapshot_.index));
  }
  committed_before_ = std::min(restored.logged_commit, log_.last_index());
  // A majority may have committed entries that never reached this node's disk.
  const Index committed = std::min(restored.committed.index, log_.last_index());
  if (log_.contains({committed, restored.committed.term}))
    committed_before_ = std::max(committed_before_, committed);
  for (const auto& [index, entry] : restored.memberships_on_disk) {
    if (index > snapshot_.index && index <= log_.last_index()) note_membership(index, entry);
  }
  Index index = std::max(snapshot_.index.next(), log_.first_in_memory());
  for (; index <= log_.last_index(); ++index) note_membership(index, log_.at(index));
  // A snapshot can be on disk earlier than the term of its last entry. Then no vote of that term
  // was sent, since the vote would have waited for the term to be on disk.
  if (snapshot_.term > term()) set_term(snapshot_.term, NodeId());
  // The disk may hold many entries before the snapshot that nobody needs.
  if (snapshot_.index) compact(snapshot_.index);
  CHECK(log_.last_term() <= term());
  reset_election_timer(now);
  // This node may have promised a lease before it restarted.
  const bool has_run_before = term() > Term();
  const bool had_other_setting = config_.lease_reads_may_change && !is_quorum_alone();
  if ((config_.lease_reads || had_other_setting) && has_run_before)
    promised_until_ = now + config_.election_timeout_min;
  // No other node can lead. But a leader that has removed itself may still rely on the promise.
  if (is_quorum_alone())
    election_deadline_ = std::max(now + config_.only_voter_wait, promised_until_);
}

// A membership is in force as soon as it is in the log (Raft §6).
void Core::note_membership(Index index, const Entry& entry) {
  if (entry.kind != EntryKind::kMembership) return;
  auto membership = decode_membership(entry.payload.view());
  CHECK_MSG(membership.has_value(), "a malformed membership in the log");
  memberships_.append(index, std::move(*membership));
  if (this->membership().contains(id())) removed_ = false;
}

void Core::append_to_log(Entry entry) {
  const std::size_t bytes = entry.payload.size();
  note_membership(log_.last_index().next(), entry);
  log_.append(std::move(entry));
  durability_.entry_appended(log_.last_index(), bytes);
}

bool Core::is_quorum_alone() const {
  return has_quorum([this](NodeId node) { return node == id(); });
}

void Core::tick(Instant now) {
  if (fault_ || is_held_back_) return;
  if (is_leader()) {
    tick_leader(now);
  } else if (now >= election_deadline_) {
    // A slow disk may still be writing this node's own vote. Another campaign would take as long.
    const bool is_voting =
        is_candidate() && !durability_.is_durable(durability_.hard_state_ticket());
    is_voting ? reset_election_timer(now) : become_pre_candidate(now);
  }
}

void Core::receive(Instant now, const Envelope& envelope) {
  if (fault_ || is_held_back_) return;
  if (envelope.to != id() || envelope.from == id() || !envelope.from) {
    trace("dropped a misaddressed message, from node " + std::to_string(envelope.from.value()) +
          " to node " + std::to_string(envelope.to.value()));
    return;
  }
  // If the sender is not in our membership, ours may be outdated. So the message is handled like
  // any other. Only a leader is sure, and tells a node that asks for votes that it was removed.
  if (is_leader() && !membership().contains(envelope.from)) {
    notify_if_removed(envelope.from, envelope.message);
  }
  if (admit(now, envelope.from, envelope.message)) dispatch(now, envelope.from, envelope.message);
}

void Core::dispatch(Instant now, NodeId from, const Message& message) {
  if (must_tell_suspicion() && !is_leader() && is_of_leader(message))
    return tell_suspicion(now, from);
  std::visit([&](const auto& m) { on(now, from, m); }, message);
}

// Compares the terms (Raft §5.1) and returns whether the message is to be handled. A newer term
// makes this node a follower in that term; an older one is answered with our term. There are three
// exceptions, whose term this node does not adopt: a pre-vote, its grant, and a vote request while
// a leader is alive, which must not disturb that leader (Thesis §4.2.3, §9.6).
bool Core::admit(Instant now, NodeId from, const Message& message) {
  const Term theirs = std::visit([](const auto& m) { return m.term; }, message);
  if (theirs >= kTermEnd) {
    trace("dropped a message with an impossibly high term");
    return false;
  }
  const auto* request = std::get_if<VoteRequest>(&message);
  const auto* response = std::get_if<VoteResponse>(&message);
  if (request && request->pre) return true;
  if (response && response->pre && response->granted) return true;
  if (theirs == term()) return true;
  if (theirs < term()) return answer_old_term(from, message);
  if (request && !request->forced && hears_leader(now)) {
    trace("ignored a vote request of term " + std::to_string(theirs.value()) +
          ": a leader is alive");
    return false;
  }
  become_follower(now, theirs, is_of_leader(message) ? from : NodeId());
  return true;
}

// Tells our term to a leader or candidate of an older term, which then steps down. Other messages
// of an older term are late, and need no answer.
bool Core::answer_old_term(NodeId from, const Message& message) {
  std::visit(Overload{
                 [&](const VoteRequest&) { send(from, VoteResponse{.term = term()}); },
                 [&](const AppendRequest& m) {
                   send(from, AppendResponse{.term = term(), .rejected = m.prev_index});
                 },
                 [&](const Heartbeat& m) {
                   send(from, HeartbeatResponse{.term = term(), .round = m.round});
                 },
                 [&](const ReadIndexRequest& m) {
                   send(from, ReadIndexResponse{.term = term(), .read_id = m.read_id});
                 },
                 [](const auto&) {},
             },
             message);
  return false;
}

void Core::set_term(Term term, NodeId voted_for) {
  CHECK(term >= hard_state_.term);
  if (term > hard_state_.term) {
    // The messages that are held back belong to a term that is over. It is safe to lose them, as on
    // a network.
    durability_.drop_held();
    verified_ = Index();
  } else {
    CHECK(!hard_state_.voted_for || hard_state_.voted_for == voted_for);
  }
  hard_state_.term = term;
  hard_state_.voted_for = voted_for;
  durability_.hard_state_changed(hard_state_);
}

void Core::persisted(Instant now, Ticket ticket) {
  if (fault_ || durability_.is_durable(ticket)) return;
  std::ranges::move(durability_.persisted(ticket, now), std::back_inserter(effects_.messages));
  CHECK(durable_index() <= log_.last_index());
  count_votes(now);
  maybe_advance_commit();
}

void Core::send(NodeId to, Message message) {
  send(to, std::move(message), durability_.hard_state_ticket());
}

void Core::send(NodeId to, Message message, Ticket needs) {
  Envelope envelope{id(), to, std::move(message)};
  if (durability_.is_durable(needs)) {
    // No message may report a term, a vote or an entry that a crash could still undo.
    const auto* response = std::get_if<AppendResponse>(&envelope.message);
    CHECK(is_term_durable() && (response == nullptr || response->match <= durable_index()));
    effects_.messages.push_back(std::move(envelope));
  } else {
    durability_.hold(std::move(envelope), needs);
  }
}

void Core::commit_to(Index index) {
  CHECK(index >= commit_index_ && index <= log_.last_index());
  commit_index_ = index;
}

Effects Core::take_effects(Instant now) {
  if (!fault_) {
    maybe_clear_suspicion();
    maybe_continue_change(now);
    start_reads(now);
    // The entries are sent to the peers while our own disk writes them (Thesis §10.2.1).
    replicate(now);
    if (auto batch = durability_.take_batch(log_, now)) {
      if (logs_commits_) batch->committed = std::max(commit_index_, committed_before_);
      effects_.persist.push_back(std::move(*batch));
    }
    if (!holds_committed_) hand_out_committed();
    const Index unneeded = holds_committed_ ? commit_index_ : handed_out_;
    auto evicted =
        log_.evict(std::min(unneeded, durability_.durable_index()), config_.log_memory_bytes);
    if (!evicted.empty()) effects_.dropped.push_back(std::move(evicted));
  }
  return std::exchange(effects_, {});
}

void Core::hand_out_committed() {
  std::size_t bytes = 0;
  while (handed_out_ < commit_index_ && bytes < config_.committed_bytes_max) {
    const std::span<const Entry> next = entries_for(id(), handed_out_.next(), replayed_);
    if (next.empty()) return;
    bytes += Log::cost(next.front());
    effects_.committed.push_back({++handed_out_, next.front()});
  }
  if (handed_out_.next() >= log_.first_in_memory()) replayed_ = {};
}

// Returns entries from `first` on. If they are only on disk and not in `loaded`, returns none, and
// has them loaded. A load is a part of what may be in flight to a peer, so the peer still receives
// these entries while the next ones are loaded.
std::span<const Entry> Core::entries_for(NodeId node, Index first, LoadedEntries& loaded) {
  if (first >= log_.first_in_memory()) return log_.from(first);
  if (const auto entries = loaded.from(first); !entries.empty()) return entries;
  if (loaded.requested || first <= unreadable_) return {};
  const std::string purpose =
      node == id() ? "to apply them" : "for node " + std::to_string(node.value());
  trace("loads old entries from disk " + purpose + ", from index " + std::to_string(first.value()) +
        " on");
  loaded = {.requested = first};
  Index last = std::min(log_.last_of_term(first), log_.first_in_memory().prev());
  // Entries after the commit index could be overwritten while they wait in `replayed_`.
  if (node == id()) last = std::min(last, commit_index_);
  effects_.loads.push_back({.peer = node,
                            .first = first,
                            .last = last,
                            .term = *log_.term_at(first),
                            .bytes_max = config_.window_bytes / 4});
  return {};
}

// The result may be late. This node may lead in a newer term by now, and another leader may have
// overwritten the entries in between. If the log still has the last of them, it has all of them
// (Raft §5.3).
bool Core::entries_loaded(NodeId node, Position first, std::vector<Entry> entries) {
  const Index last = entries.empty() ? first.index : first.index.plus(entries.size()).prev();
  if (!log_.contains({last, first.term})) {
    entries.clear();
  } else if (entries.empty()) {
    if (first.index > handed_out_) return false;
    unreadable_ = std::max(unreadable_, first.index);
    // If the newest snapshot has these entries, the peer can get it at once.
    if (unreadable_ <= snapshot_.index) compact(snapshot_.index);
  }
  const auto keep = [&](LoadedEntries& loaded) {
    if (loaded.requested == first.index)
      loaded = {.first = first.index, .entries = std::move(entries)};
  };
  if (node == id()) keep(replayed_);
  auto* leader = std::get_if<Leader>(&role_);
  if (leader && leader->peers.contains(node)) keep(leader->peers.at(node).loaded);
  return true;
}

Instant Core::next_deadline() const {
  if (fault_) return Instant::max();
  if (handed_out_ < commit_index_ && !replayed_.requested && !holds_committed_) return Instant();
  const auto* leader = std::get_if<Leader>(&role_);
  return leader ? std::min(tick_due(), leader->held_until) : tick_due();
}

Instant Core::tick_due() const {
  if (fault_ || is_held_back_) return Instant::max();
  const auto* leader = std::get_if<Leader>(&role_);
  if (!leader) return election_deadline_;
  return leader->reads.empty() ? leader->heartbeat_due
                               : std::min(leader->heartbeat_due, leader->reads_retry_at);
}

NodeId Core::leader() const {
  if (is_leader()) return id();
  const auto* follower = std::get_if<Follower>(&role_);
  return follower ? follower->leader : NodeId();
}

void Core::trace(std::string line) {
  effects_.trace.push_back(std::move(line));
}

void Core::check_invariants() const {
  CHECK(commit_index_ <= log_.last_index());
  CHECK(handed_out_ <= commit_index_);
  CHECK(log_.first_in_memory() <= std::max(durable_index(), log_.base().index).next());
  CHECK(log_.last_term() <= term());
  CHECK(verified_ <= log_.last_index());
  durability_.check_invariants(log_);
  CHECK(log_.base().index <= snapshot_.index && snapshot_.index <= commit_index_);
  if (const auto* leader = std::get_if<Leader>(&role_)) {
    CHECK(log_.last_term() == term());
    CHECK(leader->term_start <= log_.base().index || log_.term_at(leader->term_start) == term());
    for (const auto& [node, peer] : leader->peers) {
      CHECK(peer.match() < peer.next());
      CHECK(peer.match() <= log_.last_index());
      CHECK(membership().contains(node));
    }
  }
}

}  // namespace holdfast::raft
