#include "replica/replica.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "base/overload.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/index/indexer.hpp"
#include "kv/state/eviction.hpp"
#include "raft/hints.hpp"
#include "replica/replica_state.hpp"
#include "resp/errors.hpp"

namespace holdfast::replica {

namespace {

// Shorter work brings no request and no leader near a timeout, unless many such turns follow each
// other.
constexpr Duration kLongWork = std::chrono::milliseconds(500);
constexpr Duration kLongWorkInSeries = std::chrono::milliseconds(1);

}  // namespace

Duration work_patience(const kv::StateMachine& machine) {
  constexpr std::uint64_t kSlowdownMax = 6;  // of a busy machine
  const std::chrono::milliseconds longest(kSlowdownMax * machine.request_limits().work_ms);
  return std::max<Duration>(kWorkPatienceMin, longest);
}

Replica::Replica(Config config, raft::Restored restored, std::uint64_t nonce, Instant now,
                 InitialState initial)
    : state_(std::make_unique<State>(std::move(config), std::move(restored), std::move(initial),
                                     nonce, now)) {}

// The LoadedValues may outlive this object, because each cold file owns it.
Replica::~Replica() {
  if (state_->loaded == nullptr) return;
  state_->loaded->set_disk_wait(nullptr);
  state_->loaded->release_files();
}

void Replica::submit_write(Instant now, RequestKey key, const kv::Call& call) {
  state_->now = now;
  State& s = *state_;
  if (s.refuses(key, s.refuse_all()) || s.refuses(key, s.disk.refuse(call))) return;
  if (s.writes.has_opened() && s.refuses(key, s.check_rules(call))) return;
  if (s.refuses(key, s.pressures.refuse(call))) return;
  if (s.is_halted_alone() && s.refuses(key, kv::unreadable_value())) return;
  if (s.repair.may_halt_at(call) && s.refuses(key, kv::unreadable_value())) return;
  if (s.refuses(key, s.writes.add(now, key, call))) return;
  if (s.must_check_writes()) s.cold_write_check.add(call);
}

void Replica::set_memory(const MemoryLimits& limits,
                         const std::function<std::uint64_t()>& heap_bytes) {
  constexpr std::uint64_t kLogMemoryDivisor = 64;
  State& s = *state_;
  const std::uint64_t for_log =
      limits.maxmemory == 0 ? UINT64_MAX : limits.maxmemory / kLogMemoryDivisor;
  raft::Hints(s.core).set_log_memory(std::min(s.config.raft.log_memory_bytes, for_log));
  s.machine.limit_compiled_code(limits.maxmemory);
  s.evictor.limit().set_limits(s.now, limits);
  s.evictor.limit().set_can_cool(s.cooling.can_cool());
  s.cooling.set_memory(limits, heap_bytes);
  s.snapshots.set_loading_memory(CoolingPlanner::loading_memory(s.config.tiering, limits));
  s.load_limits.request_bytes_max = limits.request_bytes_max;
  s.reads.set_memory({limits.maxmemory, UINT64_MAX, limits.request_bytes_max});
  auto error =
      s.machine.limit_indexes(limits.heap_bytes_max, limits.kept_indexes_bytes_max, heap_bytes);
  if (!error.empty()) s.output.errors.push_back(std::move(error));
  // The footprint says nothing while a snapshot is loaded.
  if (!s.snapshots.has_keys() || s.writes.unsent_bytes() == 0) return;
  const std::uint64_t heap = limits.maxmemory == 0 ? 0 : heap_bytes();
  // The waiting writes are left out, because their memory is free when they have been applied.
  const std::uint64_t passing = s.writes.bytes() + s.cooling.buffer_bytes();
  s.writes.set_memory_budget(s.evictor.limit().budget_for_writes(heap - std::min(heap, passing)));
}

void Replica::submit_login_read(Instant now, RequestKey key, const kv::Call& call) {
  State& s = *state_;
  if (!s.state_check.may_be_wrong() || s.state_check.is_damaged())
    return submit_read(now, key, call);
  s.now = now;
  if (!s.refuses(key, s.reads.add(now, key, call, {}, nullptr, std::nullopt)))
    s.login_reads.insert(key.client);
}

void Replica::submit_read(Instant now, RequestKey key, const kv::Call& call, Duration max_stale,
                          ReplyEncoder encode) {
  state_->now = now;
  State& s = *state_;
  if (s.refuses(key, s.refuse_all())) return;
  const auto local_ms = s.admit_locally(call, encode == nullptr);
  s.refuses(key, s.reads.add(now, key, call, max_stale, encode, local_ms));
}

std::optional<kv::Reply> Replica::read_at_once(Instant now, const kv::Call& call) {
  State& s = *state_;
  s.now = now;
  if (s.holds_results || s.cooling.holds_reads() || s.refuse_all()) return std::nullopt;
  if (s.reads.lacks_values(call)) return std::nullopt;
  const auto local_ms = s.admit_locally(call, false);
  if (!local_ms) return std::nullopt;
  return s.reads.execute_at_once(s.machine, call, *local_ms);
}

void Replica::submit_long_read(Instant now, LongRead job) {
  state_->now = now;
  state_->reads.continue_search(now, std::move(job));
  state_->reads.postpone();  // asks for a turn
}

void Replica::set_interest(kv::ApplyEvents::Interest interest) {
  state_->interest = interest;
}

void Replica::hold_results(bool holds) {
  state_->holds_results = holds || state_->state_check.awaits_votes();
}

void Replica::cancel_searches(std::uint64_t client) {
  state_->reads.cancel_searches(client);
  state_->reads.postpone();  // asks for a turn
}

void Replica::forget_client(std::uint64_t client) {
  state_->writes.forget_client(client);
  state_->login_reads.erase(client);
  state_->reads.forget_client(client);
  state_->members.forget_client(client);
}

void Replica::receive(Instant now, NodeId from, wire::PeerMessage message) {
  state_->now = now;
  std::visit(
      Overload{
          [&](raft::Message& m) {
            if (state_->disk.must_drop(m)) return;
            if (std::holds_alternative<raft::Heartbeat>(m)) state_->local_reads.heartbeat_arrived();
            state_->core.receive(now, {from, state_->core.id(), std::move(m)});
          },
          [&](const wire::Forward& m) { state_->proposer.receive(from, m, state_->output.trace); },
          [&](const wire::SnapshotChunk& m) { state_->snapshots.receive(now, from, m); },
          [&](const wire::SnapshotAck& m) { state_->snapshots.receive(now, from, m); },
          [&](const wire::ColdFileRequest& m) { state_->snapshots.receive(from, m); },
          [&](const wire::ColdFileChunk& m) { state_->snapshots.receive(now, m); },
          [&](const wire::ValueRequest& m) { state_->repair.receive(from, m); },
          [&](const wire::ValueCopy& m) { state_->repair.receive(now, m); },
          [&](const wire::PartRequest& m) {
            state_->repair.receive(from, m.cells, {{m.before, m.after}});
          },
          [&](const wire::PartCopy& m) { state_->repair.receive(now, m.cells, m.digest); },
          [&](const wire::LeaseRequest& m) { state_->local_reads.receive(now, from, m); },
          [&](const wire::LeaseGrant& m) { state_->local_reads.receive(now, from, m); },
          [&](const wire::Alive& m) { state_->note_alive(from, m); },
          [&](const wire::Report& m) { state_->note_report(from, m); },
          [](const auto& /*for_the_node*/) {},
      },
      message);
}

void Replica::link_changed(Instant now, NodeId peer, LinkEvent event) {
  State& s = *state_;
  s.now = now;
  std::visit(Overload{
                 [&](link::Connected from) { s.members.node_connected(peer, from.directory); },
                 [&](link::Reset) {
                   s.core.link_reset(peer);
                   s.snapshots.link_reset(peer);
                   if (peer == s.core.leader()) s.writes.send_again();
                 },
                 [&](link::Lost) { s.core.peer_lost(now, peer); },
                 [&](link::Sending) { raft::Hints(s.core).peer_is_sending(now, peer); },
             },
             event);
}

void Replica::submit_admin(Instant now, RequestKey key, AdminRequest request) {
  State& s = *state_;
  s.now = now;
  std::visit(Overload{
                 [&](MemberRequest& change) { s.members.add(now, key, std::move(change)); },
                 [&](SnapshotRequest) { s.snapshots.request(key); },
                 [&](const FetchRequest& part) {
                   if (!s.refuses(key, s.refuse_wrong_data())) s.snapshots.fetch(key, part);
                 },
                 [&](const EntriesRequest& wanted) { s.read_entries(key, wanted); },
             },
             request);
}

void Replica::job_done(Instant now, JobResult result) {
  State& s = *state_;
  s.now = now;
  std::visit(Overload{
                 [&](SnapshotResult& done) { s.snapshot_done(std::move(done)); },
                 [&](Completion& read) { s.reads.long_read_done(std::move(read)); },
                 [&](kv::ColdRead& read) {
                   s.loaded->finish(std::move(read));
                   s.reads.postpone();  // asks for a turn
                 },
             },
             result);
}

void Replica::persisted(Instant now, Ticket ticket) {
  state_->now = now;
  state_->core.persisted(now, ticket);
  state_->proposer.persisted(now);
}

void Replica::set_disk_room(storage::DiskRoom room) {
  const bool was_full = state_->disk.is_full();
  state_->disk.members().set_own_room(room);
  if (was_full && !state_->disk.is_full()) state_->snapshots.maker().end_pause();
  state_->snapshots.set_files_lost(state_->disk.are_files_lost());
}

void Replica::set_disk_bytes(DiskBytes bytes) {
  // Other programs have freed space. Garbage would fill it while no snapshot is tried.
  if (bytes.now - bytes.now / 8 > state_->disk_bytes.now) state_->snapshots.maker().end_pause();
  state_->disk_bytes = bytes;
}

TieringRoom Replica::tiering_room() const {
  const State& s = *state_;
  const DataLimit& limit = s.evictor.limit();
  return {.declared = s.own_room(),
          .pinned_bytes = limit.pinned_bytes(),
          .buffer_bytes = s.cooling.buffer_bytes()};
}

void Replica::set_peer_hints(PeerHints hints) {
  raft::Hints(state_->core).set_peers_behind(std::move(hints.behind));
  state_->disk.members().set_unreachable(std::move(hints.down));
  state_->proposer.set_peers_listen(hints.have_listeners);
}

void Replica::tick(Instant now) {
  state_->now = now;
  state_->core.tick(now);
  state_->writes.tick(now, state_->core.is_leader());
  state_->reads.tick(now, state_->cooling.is_stalled());
}

void Replica::set_known_rules(std::uint32_t version) {
  state_->proposer.set_known_rules(version);
}

wire::Report Replica::take_report(Instant now, bool is_complete) {
  State& s = *state_;
  wire::Report report{.digests = std::exchange(s.digests_to_tell, {})};
  s.state_check.add_to(report, s.state_to_compare(), is_complete);
  s.disk.members().add_to(report, is_complete);
  s.snapshots.turns().add_to(report, is_complete);
  if (is_complete && s.core.is_leader()) report.cluster_ms = s.clock.estimate(now);
  s.evictor.add_to(report, now, is_complete);
  s.repair.add_to(report, now, is_complete);
  s.pressures.add_to(report, is_complete);
  if (is_complete) LearnerCheck::add_to(report, s.own_room());
  return report;
}

Instant Replica::tick_due() const {
  const State& s = *state_;
  return std::min({s.core.tick_due(), s.writes.next_deadline(), s.reads.next_deadline()});
}

Instant Replica::next_deadline() const {
  State& s = *state_;
  const bool may_apply = !s.committed.empty() && s.snapshots.has_keys() && !s.holds_results &&
                         !s.cooling.holds_entries();
  if (s.reads.has_ready() && !s.holds_results && !s.cooling.holds_reads()) return s.now;
  if (may_apply && !s.awaits_tiering()) return s.now;
  if (s.loaded != nullptr && s.loaded->has_reads()) return s.now;
  if (s.machine.eviction().is_indexing() || s.machine.indexer().has_work() ||
      s.reads.wants_expiry())
    return s.now;
  return std::min({tick_due(), s.core.next_deadline(), s.proposer.next_deadline(s.now),
                   s.members.next_deadline(), s.snapshots.next_deadline(),
                   s.local_reads.next_deadline(), s.cooling.next_deadline(),
                   s.snapshots.has_keys() ? s.repair.next_deadline() : Instant::max(),
                   may_apply ? s.values_awaited_until() : Instant::max()});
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
  s.pauses_entries = s.reads.has_woken();
  s.notice_leader();
  s.follow_disks();
  s.step_tiering();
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
  s.machine.indexer().step(s.config.turn_work_max, now);
  s.reads.resume(now);
  if (const auto fresh = s.local_reads.freshness(now)) s.reads.note_freshness(*fresh);
  if (s.holds_results || s.cooling.holds_reads()) {
    s.reads.postpone();
  } else if (s.snapshots.has_keys()) {
    CHECK(s.machine.applied_index() <= s.core.commit_index());
    s.reads.answer(s.machine, s.interest.changes);
  } else {
    s.reads.refuse_ready(
        kv::Reply::error(resp::ErrorCode::kLoading, {"this node is installing a snapshot"}));
  }
  s.evictor.end_turn(s.work_in_turn);
  s.end_turn_of_tiering();
  if (!s.holds_results) s.output.long_reads = s.reads.take_long_reads(now);
  s.output.delayed_searches = s.reads.take_delayed_searches();
  s.disk.maybe_refuse_reads(s.reads);
  if (s.cooling.is_active() || !s.repair.is_idle()) {
    if (s.snapshots.has_keys()) s.repair.step(now);
    s.snapshots.serve_halted_peers(s.repair.halted_peers());
  }
  s.snapshots.step(now, s.disk.is_full());
  s.change_members();
  s.notice_membership();
  s.follow_state_check();
  s.gather_completions();
  s.output.removed = s.core.is_removed();
  s.output.fault = s.core.fault();
  return std::exchange(s.output, {});
}

void Replica::turn_took(Instant begin, Instant end) {
  const bool has_more = !state_->committed.empty();
  if (end - begin >= (has_more ? kLongWorkInSeries : kLongWork)) state_->extend_deadlines(end);
}

kv::StateMachine& Replica::machine_for_upkeep() {
  return state_->machine;
}

const Backlog& Replica::backlog() const {
  return state_->backlog;
}

const DataLimit& Replica::data_limit() const {
  return state_->evictor.limit();
}

const MemberPressures& Replica::pressures() const {
  return state_->pressures;
}

const DiskSpace& Replica::disks() const {
  return state_->disk;
}

const StateCheck& Replica::state_check() const {
  return state_->state_check;
}

Elections& Replica::elections() {
  return state_->elections;
}

Timekeeper& Replica::time() {
  return state_->time;
}

WriteQueue& Replica::writes() {
  return state_->writes;
}

LocalReads& Replica::local_reads() {
  return state_->local_reads;
}

const LocalReads& Replica::local_reads() const {
  return state_->local_reads;
}

}  // namespace holdfast::replica
