#include "replica/replica.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.hpp"
#include "base/overload.hpp"
#include "base/planted.hpp"
#include "kv/request/transaction.hpp"
#include "kv/state/eviction.hpp"
#include "replica/own_results.hpp"
#include "replica/replica_state.hpp"
#include "resp/errors.hpp"

namespace holdfast::replica {

namespace {

constexpr std::size_t kFreedAtOnceMax = 10'000;  // log entries; this takes less than a millisecond
// Shorter work brings no request and no leader near a timeout, unless many such turns follow each
// other.
constexpr Duration kLongWork = std::chrono::milliseconds(500);
constexpr Duration kLongWorkInSeries = std::chrono::milliseconds(1);
// A turn begins no entry after this time. The count of work does not know of page faults and cache
// misses, which make writes to a large store several times slower.
constexpr Duration kApplyTimeMax = std::chrono::milliseconds(3);

// The client in the key of a write that only moves the cluster time on. No connection has it.
constexpr std::uint64_t kExpiryClient = UINT64_MAX - 1;

kv::Limits limits_of(const Config& config, Index restored) {
  kv::Limits limits = config.limits;
  if (planted(Bug::kSessionLostAtRestart) && restored) limits.session_ttl_ms = 0;
  if (planted(Bug::kSessionLimitsDiffer)) limits.session_ttl_ms /= config.raft.id.value();
  return limits;
}

kv::StateMachine first_state(InitialState& initial, kv::Limits limits) {
  return initial.state ? std::move(*initial.state) : kv::StateMachine(limits);
}

}  // namespace

Replica::State::State(Config c, raft::Restored restored, InitialState initial, std::uint64_t nonce,
                      Instant start)
    : config(std::move(c)),
      core(config.raft, std::move(restored), start),
      machine(first_state(initial, limits_of(config, core.log().last_index()))),
      disk(config),
      writes(config.raft.id, nonce, config),
      reads(nonce, config),
      members(config),
      proposer(config, disk, machine, core, clock, writes, evictor),
      snapshots(config, nonce, initial.snapshot, core, machine, output),
      state_check(config.raft.id),
      now(start),
      was_added(core.votes_from().index) {
  CHECK(machine.applied_index() == core.snapshot().index);
  is_joining = find_out_whether_joining();
}

Replica::Replica(Config config, raft::Restored restored, std::uint64_t nonce, Instant now,
                 InitialState initial)
    : state_(std::make_unique<State>(std::move(config), std::move(restored), std::move(initial),
                                     nonce, now)) {}

Replica::~Replica() = default;

void Replica::submit_write(Instant now, RequestKey key, const kv::Call& call) {
  state_->now = now;
  State& s = *state_;
  if (s.refuses(key, s.refuse_all()) || s.refuses(key, s.disk.refuse(call, s.core.membership())))
    return;
  if (s.writes.has_opened() && s.refuses(key, s.check_rules(call))) return;
  // A node that replays its log may know neither the users nor the rules yet. All its clients are
  // `default` then, and the replicas must check their writes.
  const bool names_user = kv::has(s.machine.rules(), kv::feature::kRightsAtExecution) ||
                          !s.machine.users().changed_at();
  s.refuses(key, s.writes.add(now, key, call, names_user));
}

// The waiting writes are left out, because their memory is free when they have been applied.
void Replica::set_memory(const MemoryLimits& limits,
                         const std::function<std::uint64_t()>& heap_bytes) {
  constexpr std::uint64_t kLogMemoryDivisor = 64;
  State& s = *state_;
  const std::uint64_t for_log =
      limits.maxmemory == 0 ? UINT64_MAX : limits.maxmemory / kLogMemoryDivisor;
  s.core.set_log_memory(std::min(s.config.raft.log_memory_bytes, for_log));
  s.machine.limit_compiled_code(limits.maxmemory);
  s.evictor.limit().set_limits(s.now, limits);
  s.reads.set_memory({limits.maxmemory, UINT64_MAX, limits.request_bytes_max});
  // The footprint says nothing while a snapshot is loaded.
  if (!s.snapshots.has_keys() || s.writes.unsent_bytes() == 0) return;
  const std::uint64_t heap = limits.maxmemory == 0 ? 0 : heap_bytes();
  s.writes.set_memory_budget(
      s.evictor.limit().budget_for_writes(heap - std::min(heap, s.writes.bytes())));
}

void Replica::sweep(std::uint64_t members) {
  state_->machine.sweep(members);
}

bool Replica::compact(collection::Compaction& compaction) {
  return state_->machine.compact(compaction);
}

void Replica::cancel_write(RequestKey key) {
  state_->writes.cancel(key);
}

void Replica::submit_read(Instant now, RequestKey key, const kv::Call& call, Duration max_stale,
                          ReplyEncoder encode) {
  state_->now = now;
  State& s = *state_;
  if (s.refuses(key, s.refuse_all())) return;
  s.refuses(key, s.reads.add(now, key, call, max_stale, encode));
}

void Replica::read_done(Completion completion) {
  state_->reads.long_read_done(std::move(completion));
}

void Replica::set_interest(kv::ApplyEvents::Interest interest) {
  state_->interest = interest;
}

void Replica::hold_results(bool holds) {
  state_->holds_results = holds;
}

void Replica::forget_client(std::uint64_t client) {
  state_->writes.forget_client(client);
  state_->reads.forget_client(client);
  state_->members.forget_client(client);
}

void Replica::receive(Instant now, NodeId from, wire::PeerMessage message) {
  state_->now = now;
  std::visit(
      Overload{
          [&](raft::Message& m) {
            state_->core.receive(now, {from, state_->core.id(), std::move(m)});
          },
          [&](const wire::Forward& m) { state_->proposer.receive(from, m, state_->output.trace); },
          [&](const wire::SnapshotChunk& m) { state_->snapshots.receive(now, from, m); },
          [&](const wire::SnapshotAck& m) { state_->snapshots.receive(now, from, m); },
          [&](const wire::Alive& m) { state_->note_alive(from, m); },
          [&](const wire::Report& m) { state_->note_report(from, m); },
          [](const auto& /*for_the_node*/) {},
      },
      message);
}

void Replica::link_reset(Instant now, NodeId peer) {
  state_->now = now;
  state_->core.link_reset(peer);
  state_->snapshots.link_reset(peer);
  if (peer == state_->core.leader()) state_->writes.send_again();
}

void Replica::peer_lost(Instant now, NodeId peer) {
  state_->now = now;
  state_->core.peer_lost(now, peer);
}

void Replica::peer_is_sending(Instant now, NodeId peer) {
  state_->now = now;
  state_->core.peer_is_sending(now, peer);
}

void Replica::peer_connected(NodeId peer, std::uint64_t directory) {
  state_->members.node_connected(peer, directory);
}

void Replica::begin_cluster(Instant now, const raft::Membership& membership) {
  state_->now = now;
  state_->core.begin_cluster(now, membership);
}

void Replica::submit_member(Instant now, RequestKey key, MemberRequest request) {
  state_->now = now;
  state_->members.add(now, key, std::move(request));
}

void Replica::submit_snapshot(Instant now, RequestKey key) {
  state_->now = now;
  state_->snapshots.request(key);
}

void Replica::submit_fetch(RequestKey key, const FetchRequest& request) {
  state_->snapshots.fetch(key, request);
}

void Replica::submit_entries(Instant now, RequestKey key, EntriesRequest request) {
  State& s = *state_;
  s.now = now;
  if (s.refuses(key, s.refuse_all())) return;
  const std::uint64_t unix_ms = std::max(s.reads.cluster_time_ms(), s.machine.cluster_time_ms());
  s.snapshots.entry_reads().read(now, key, request.first, unix_ms);
}

void Replica::snapshot_done(Instant now, SnapshotResult result) {
  State& s = *state_;
  s.now = now;
  if (!s.snapshots.done(now, std::move(result))) return;
  s.snapshots.skip_installed(s.committed);
  s.state_check.begin_again();
  s.output.notices.push_back({s.writes.completed(), Notice::Skipped()});
  // The new state includes writes of this node's clients whose replies this node will never learn.
  const auto numbering = s.machine.progress_of(s.core.id());
  s.writes.skipped(numbering.epoch, numbering.next_seq);
}

void Replica::persisted(Instant now, Ticket ticket) {
  state_->now = now;
  state_->core.persisted(now, ticket);
  state_->proposer.persisted(now);
}

void Replica::set_disk_room(storage::DiskRoom room) {
  state_->disk.set_room(room);
}

void Replica::set_free_disk_bytes(std::uint64_t bytes) {
  state_->snapshots.set_free_bytes(bytes);
}

bool Replica::transfer_leadership(Instant now, NodeId target) {
  state_->now = now;
  return state_->core.transfer(now, target);
}

void Replica::set_peer_hints(PeerHints hints) {
  state_->core.set_peers_behind(std::move(hints.behind));
  state_->proposer.set_peers_listen(hints.have_listeners);
}

void Replica::tick(Instant now) {
  state_->now = now;
  state_->core.tick(now);
  state_->writes.tick(now, state_->core.is_leader());
  state_->reads.tick(now);
}

void Replica::set_known_rules(std::uint32_t version) {
  state_->proposer.set_known_rules(version);
}

void Replica::set_unix_time(Instant now, std::uint64_t unix_ms) {
  State& s = *state_;
  s.now = now;
  s.wall_clocks.set(s.core.id(), now, unix_ms);
  if (auto warning = s.clock.set_unix_time(now, unix_ms, s.agreed_unix_ms())) {
    s.output.warnings.push_back(std::move(*warning));
  }
}

wire::Report Replica::take_report(Instant now, bool is_complete) {
  State& s = *state_;
  wire::Report report{.digests = std::exchange(s.digests_to_tell, {})};
  s.disk.add_to(report, is_complete);
  s.snapshots.turns().add_to(report, is_complete);
  if (is_complete && s.core.is_leader()) report.cluster_ms = s.clock.estimate(now);
  s.evictor.add_to(report, now, is_complete);
  return report;
}

Instant Replica::tick_due() const {
  const State& s = *state_;
  return std::min({s.core.tick_due(), s.writes.next_deadline(), s.reads.next_deadline()});
}

Instant Replica::next_deadline() const {
  State& s = *state_;
  const bool has_work = (!s.committed.empty() && s.snapshots.has_keys()) || s.reads.has_ready();
  if (has_work && !s.holds_results) return s.now;
  if (s.machine.eviction().is_indexing() || s.reads.wants_expiry()) return s.now;
  return std::min({tick_due(), s.core.next_deadline(), s.proposer.next_deadline(s.now),
                   s.members.next_deadline(), s.snapshots.next_deadline()});
}

bool Replica::is_behind() const {
  return state_->core.commit_index() > state_->machine.applied_index();
}

Output Replica::take_urgent(Instant now) {
  State& s = *state_;
  s.now = now;
  s.notice_leader();
  s.send_writes();
  const bool has_applied_all = s.committed.empty();
  s.take_effects();
  Output urgent;
  // While the log is replayed, the next entries are loaded at the same time as these are applied.
  if (has_applied_all && s.next_load)
    urgent.snapshot_jobs.emplace_back(*std::exchange(s.next_load, {}));
  urgent.persist = std::exchange(s.output.persist, {});
  urgent.messages = std::exchange(s.output.messages, {});
  return urgent;
}

Output Replica::take_output(Instant now) {
  State& s = *state_;
  s.now = now;
  s.work_in_turn = 0;
  s.machine.show_activity_in(s.config.activity);  // a snapshot may have replaced the state
  s.yields_to_readers = s.reads.has_woken();
  s.notice_leader();
  s.disk.step(now, s.core);
  s.change_members();
  s.request_expiry();
  s.send_writes();
  s.request_read_index();
  s.run_core();
  // The applied entries may have opened this node's epoch or made room in the window for writes,
  // and this node may have become the leader just now. Writes that can go out now need not wait for
  // the next turn.
  s.notice_leader();
  s.send_writes();
  s.run_core();
  if (s.holds_results) {
    s.reads.postpone();
  } else if (s.snapshots.has_keys()) {
    s.reads.answer(s.machine, s.interest.changes);
  } else {
    s.reads.refuse_ready(
        kv::Reply::error(resp::ErrorCode::kLoading, {"this node is installing a snapshot"}));
  }
  s.evictor.end_turn(s.work_in_turn);
  if (!s.holds_results) s.output.long_reads = s.reads.take_long_reads();
  s.disk.maybe_refuse_reads(s.core, s.reads);
  s.snapshots.step(now, s.disk.is_full());
  s.change_members();
  s.notice_membership();
  s.gather_completions();
  s.output.removed = s.core.is_removed();
  s.output.fault = s.core.fault();
  return std::exchange(s.output, {});
}

void Replica::turn_took(Instant begin, Instant end) {
  const bool has_more = !state_->committed.empty();
  if (end - begin >= (has_more ? kLongWorkInSeries : kLongWork)) state_->extend_deadlines(end);
}

Duration Replica::work_patience() const {
  return state_->work_patience();
}

Duration Replica::State::work_patience() const {
  constexpr std::uint64_t kSlowdownMax = 6;  // of a busy machine
  const std::chrono::milliseconds longest(kSlowdownMax * machine.request_limits().work_ms);
  return std::max<Duration>(kWorkPatienceMin, longest);
}

// This node, or one that it waits for, was executing a long command at the time `busy`.
void Replica::State::extend_deadlines(Instant busy) {
  const Extension extension{.until = busy + config.request_timeout / 2, .most = work_patience()};
  writes.extend(extension);
  reads.extend(extension);
  core.excuse_delay(busy);
}

// The new leader may not have the writes that its predecessor received, so all writes that are not
// applied yet are sent again.
void Replica::State::notice_leader() {
  const Leadership current{core.term(), core.leader()};
  if (current == leadership) return;
  leadership = current;
  proposer.notice_leader();
  clock.follow();
  if (core.is_leader()) clock.lead(now, machine.cluster_time_ms(), agreed_unix_ms());
  if (core.leader()) writes.send_again();
}

void Replica::State::send_writes() {
  if (core.fault()) return;
  writes.set_rules(machine.rules());
  proposer.step(now);
  if (core.is_leader() || !core.leader()) return;
  for (std::string own = writes.next_batch(now); !own.empty(); own = writes.next_batch(now)) {
    output.messages.push_back({core.leader(), wire::Forward{core.term(), Payload(std::move(own))}});
  }
}

// Any entry that is proposed from now on has a later time than the reads that wait. A write that
// changes nothing brings one about, at the leader as at a follower.
void Replica::State::request_expiry() {
  if (!reads.wants_expiry()) return;
  const std::uint64_t round = reads.begin_expiry_round();
  const std::string null = null_reply();
  const std::array<std::string_view, 2> words{kv::kLocalReply, null};
  const kv::Call call = kv::parse_logged_call(words);
  if (disk.refuse(call, core.membership()) || writes.add(now, {kExpiryClient, round}, call)) {
    reads.end_expiry_round(round);
  }
}

void Replica::State::request_read_index() {
  if (!core.leader()) return;
  if (const std::uint64_t read_id = reads.next_read_request(now)) core.read(read_id);
}

void Replica::State::notice_membership() {
  is_joining = find_out_whether_joining();
  // After a truncation of the log, another membership may have the same index.
  const Index index = core.membership_index();
  if (membership_reported == core.membership() && membership_index_reported == index) return;
  output.membership = membership_reported = core.membership();
  membership_index_reported = index;
}

// A node that is added does not serve clients before it is a full member. Operators often replace
// one machine after another, and continue when the last one serves. The cluster could lose its
// majority if they continued earlier.
bool Replica::State::find_out_whether_joining() const {
  const raft::Membership& membership = core.membership_at(core.commit_index());
  const raft::Member* self = membership.find(core.id());
  if (self == nullptr) return was_added && membership.members.empty();
  return !self->voted && (self->votes || self->joins);
}

// The reply to every request while this node can't serve clients.
std::optional<kv::Reply> Replica::State::refuse_all() const {
  if (is_joining) {
    return kv::Reply::error(resp::ErrorCode::kLoading,
                            {"this node is receiving the data from the other nodes"});
  }
  if (!state_check.is_damaged()) return std::nullopt;
  return kv::Reply::error(resp::ErrorCode::kDamaged);
}

void Replica::State::gather_completions() {
  const auto gather = [this](std::vector<Completion> completions) {
    if (output.completions.empty()) return output.completions.swap(completions);
    std::ranges::move(completions, std::back_inserter(output.completions));
  };
  std::vector<Completion> written = writes.take_completions();
  for (std::size_t at = written.size(); at-- > 0;) {
    if (written[at].key.client != kExpiryClient) continue;
    reads.end_expiry_round(written[at].key.request);
    written.erase(written.begin() + static_cast<std::ptrdiff_t>(at));
    for (Notice& notice : output.notices)
      notice.completions_before -= notice.completions_before > at ? 1 : 0;
  }
  for (Notice& notice : output.notices) notice.completions_before += output.completions.size();
  gather(std::move(written));
  gather(reads.take_completions());
  gather(members.take_completions());
  gather(snapshots.take_completions());
}

void Replica::State::run_core() {
  take_effects();
  snapshots.skip_installed(committed);
  if (!snapshots.has_keys() || holds_results) return;
  if (committed.empty() && !next_load) return;
  const Instant began = config.stopwatch();
  Duration taken{};
  std::size_t done = 0;
  while (done < committed.size() && work_in_turn < config.turn_work_max && !yields_to_readers) {
    // This node doesn't know how to execute the entry.
    if (kv::are_newer(machine.rules(), config.rules)) return committed.clear();
    const bool was_paused = machine.is_inside_entry();
    show_in_execution(committed[done].index);
    const bool is_complete = apply(committed[done]);
    show_in_execution(Index());
    taken = config.stopwatch() - began;
    if (!is_complete) break;
    ++done;
    // Some turns must end between two entries, because only there a snapshot can begin.
    const bool is_late = taken >= kApplyTimeMax;
    if (was_paused || is_late) work_in_turn = std::max(work_in_turn, config.turn_work_max);
  }
  snapshots.applying_took(taken);
  committed.erase(committed.begin(), committed.begin() + static_cast<std::ptrdiff_t>(done));
  // The disk may be faster than the state machine, and would then fill the memory with the log.
  if (committed.empty() && next_load)
    output.snapshot_jobs.emplace_back(*std::exchange(next_load, {}));
}

void Replica::State::take_effects() {
  const auto cluster_time_ms = [this] { return clock.read(now, machine.cluster_time_ms()); };
  raft::Effects effects = core.take_effects(now);
  std::ranges::move(effects.persist, std::back_inserter(output.persist));
  for (raft::Envelope& envelope : effects.messages) {
    auto* answer = std::get_if<raft::ReadIndexResponse>(&envelope.message);
    if (answer != nullptr && core.is_leader()) answer->time_ms = cluster_time_ms();
    output.messages.push_back({envelope.to, std::move(envelope.message)});
  }
  std::ranges::move(effects.committed, std::back_inserter(committed));
  for (raft::ReadGranted& grant : effects.reads_granted) {
    if (core.is_leader()) grant.time_ms = cluster_time_ms();
    reads.granted(now, grant);
  }
  for (const std::uint64_t read_id : effects.reads_refused) reads.refused(read_id);
  std::ranges::move(effects.trace, std::back_inserter(output.trace));
  std::ranges::move(effects.warnings, std::back_inserter(output.warnings));
  for (std::vector<raft::Entry>& entries : effects.dropped) {
    // To free a few entries here takes less time than to wake another thread.
    if (entries.size() <= kFreedAtOnceMax) continue;
    output.snapshot_jobs.emplace_back(job::Free{std::move(entries)});
  }
  for (const raft::LoadEntries& load : effects.loads) {
    if (load.peer == core.id()) {
      next_load = load;
    } else {
      output.snapshot_jobs.emplace_back(load);
    }
  }
}

bool Replica::State::apply(const raft::Committed& next) {
  const bool is_command = next.entry.kind == raft::EntryKind::kCommand;
  OwnResults results(core.id(), writes, interest, now, proposer.durable_at(next.index), output);
  const std::uint64_t expired_before = machine.expired_count();
  const std::uint64_t evicted_before = machine.eviction().evicted();
  // After a restart the log is replayed. The previous process has counted the keys that expire in
  // it.
  const bool is_live = writes.has_opened();
  const bool was_paused = machine.is_inside_entry();
  work_in_turn += machine.apply(next.index, is_command ? next.entry.payload.view() : "", results,
                                config.turn_work_max - work_in_turn);
  yields_to_readers = results.wants_pause();
  if (is_live) keys_expired += machine.expired_count() - expired_before;
  const std::uint64_t evicted = machine.eviction().evicted() - evicted_before;
  if (is_live) keys_evicted += evicted;
  // A turn evicts about one batch, so that a full cache causes no pause.
  work_in_turn += evicted * (config.turn_work_max / kv::Eviction::kVictimsMax);
  if (!is_live && writes.has_opened()) {
    output.snapshot_jobs.emplace_back(job::ReturnMemory{});
    // Only now this node has applied all entries from before its start, so only now it knows which
    // rules are in force. Writes that arrived earlier were not checked.
    writes.refuse_if([this](kv::Args args) { return check_rules(kv::parse_logged_call(args)); });
  }
  if (const auto digest = machine.digest_to_compare())
    note_digest(core.id(), digests_to_tell.emplace_back(machine.applied_index(), *digest));
  if (!was_paused) note_time(next.entry.term);
  snapshots.free_dropped();
  if (machine.is_inside_entry()) return false;
  snapshots.applied(raft::Log::cost(next.entry));
  return true;
}

void Replica::State::note_report(NodeId peer, const wire::Report& report) {
  if (report.unix_ms) wall_clocks.reported(peer, now, *report.unix_ms);
  if (report.is_disk_full) disk.note_peer(now, peer, *report.is_disk_full);
  for (const wire::StateDigest& state : report.digests) note_digest(peer, state);
  if (report.cluster_ms && peer == core.leader()) clock.reported(now, *report.cluster_ms);
  snapshots.turns().receive(now, peer, report);
  evictor.receive(now, peer, report);
}

void Replica::State::note_digest(NodeId node, const wire::StateDigest& state) {
  auto error = state_check.add(node, state, core.membership());
  if (error) output.errors.push_back(std::move(*error));
}

void Replica::State::note_alive(NodeId peer, const wire::Alive& alive) {
  if (alive.term != core.term()) return;
  // A single message may be sent during short work, too. During long work they follow each other.
  const bool is_repeated =
      now - std::exchange(alive_at[peer], now) < config.raft.election_timeout_min;
  const bool is_awaited = alive.leads ? peer == core.leader() : core.is_leader();
  if (is_repeated && is_awaited) extend_deadlines(now);
  if (!alive.leads) return core.follower_is_alive(now, peer);
  if (peer != core.leader()) return;
  core.peer_is_sending(now, peer);
  output.messages.push_back({peer, wire::Alive{.term = core.term()}});
}

// The time on which the wall clocks of the voters agree; zero if it is not known.
std::uint64_t Replica::State::agreed_unix_ms() const {
  if (planted(Bug::kOwnClockTrusted)) return wall_clocks.of(core.id(), now);
  return wall_clocks.agreed_ms(now, core.membership());
}

// Warns if the cluster time has jumped forward. Only the leader that caused the jump does, so that
// the operator finds one warning and not one on each node.
void Replica::State::note_time(Term term) {
  constexpr std::uint64_t kWarnMs = 60'000;
  const auto leap = clock.applied(now, machine.cluster_time_ms(), writes.has_opened());
  if (leap < kWarnMs || !core.is_leader() || term != core.term()) return;
  output.warnings.push_back("the cluster time, by which keys expire, jumped forward by " +
                            std::to_string(leap / 1000) +
                            " s to the wall clocks of the nodes: either the cluster had no leader "
                            "for that long, or most of these clocks are wrong");
}

}  // namespace holdfast::replica
