#include "replica/replica_state.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.hpp"
#include "kv/index/indexer.hpp"
#include "kv/request/transaction.hpp"
#include "kv/state/eviction.hpp"
#include "kv/store/allowance.hpp"
#include "raft/hints.hpp"
#include "replica/writes/own_results.hpp"
#include "resp/errors.hpp"

namespace holdfast::replica {

namespace {

constexpr std::size_t kFreedAtOnceMax = 10'000;  // log entries; this takes less than a millisecond
// A turn begins no entry after this time. The count of work does not know of page faults and cache
// misses, which make writes to a large store several times slower.
constexpr Duration kApplyTimeMax = std::chrono::milliseconds(3);

// The client in the key of a write that only moves the cluster time on. No connection has it.
constexpr std::uint64_t kExpiryClient = UINT64_MAX - 1;

kv::StateMachine first_state(InitialState& initial, kv::Limits limits) {
  return initial.state ? std::move(*initial.state) : kv::StateMachine(limits);
}

ColdRepair::Room room_for_repairs(const CoolingPlanner& cooling) {
  if (!cooling.is_behind()) return ColdRepair::Room::kAmple;
  const bool cools = cooling.can_cool() && !cooling.is_braked();
  return cools ? ColdRepair::Room::kShort : ColdRepair::Room::kNone;
}

}  // namespace

Replica::State::State(Config c, raft::Restored restored, InitialState initial, std::uint64_t nonce,
                      Instant start)
    : config(std::move(c)),
      core(config.raft, std::move(restored), start),
      loaded(initial.loaded_values),
      machine(first_state(initial, config.limits)),
      disk(config, core),
      writes(config.raft.id, nonce, config),
      reads(nonce, config, machine, load_limits),
      members(config),
      proposer(config, disk, machine, core, clock, writes, evictor),
      local_reads(core, machine, clock, output, nonce),
      snapshots(config, nonce, initial.snapshot, core, machine, output),
      cooling(config, nonce, machine, output, initial.loaded_values, initial.cold_files),
      repair(config, core, machine, output, initial.loaded_values),
      state_check(config.raft.id, initial.doubt, machine.applied_index()),
      now(start) {
  CHECK(machine.applied_index() == core.snapshot().index);
  // The previous process may have known more to be committed than its log says, and have served.
  is_joining = !has_joined_at(core.log().last_index());
  if (loaded != nullptr) loaded->set_disk_wait(config.disk_wait);
  core.log_commits();
  if (initial.has_cooled) snapshots.renew();  // otherwise each start would write the values again
}

// The requests were slowed on purpose at the time `busy`, so they must not time out.
void Replica::State::extend_requests(Instant busy) {
  const DeadlineExtension extension{.until = busy + config.request_timeout / 2,
                                    .most = work_patience(machine)};
  writes.extend(extension);
  reads.extend(extension);
}

// This node, or one that it waits for, was executing a long command at the time `busy`.
void Replica::State::extend_deadlines(Instant busy) {
  extend_requests(busy);
  raft::Hints(core).excuse_delay(busy);
}

// The new leader may not have the writes that its predecessor received, so all writes that are not
// applied yet are sent again.
void Replica::State::notice_leader() {
  const Leadership current{core.term(), core.leader()};
  if (current == leadership) return;
  leadership = current;
  proposer.notice_leader();
  time.notice_leader(now);
  if (core.leader()) writes.send_again();
}

void Replica::State::send_writes() {
  if (core.fault()) return;
  writes.hold_epoch(!has_served_rules());
  writes.finish_withdrawals();
  if (const auto offset_ms = time.step(now)) proposer.set_clock_offset(*offset_ms);
  proposer.step(now);
  if (core.is_leader() || !core.leader()) return;
  for (std::string own = writes.next_batch(now); !own.empty(); own = writes.next_batch(now)) {
    output.messages.push_back({core.leader(), wire::Forward{core.term(), Payload(std::move(own))}});
  }
}

// Requests that came before the disks failed need not wait for entries that can't be committed.
// Only the writes that were sent must wait, because the disks may recover and commit them.
void Replica::State::follow_disks() {
  disk.step(now, output.warnings);
  if (!disk.members().block_commits()) return;
  writes.refuse_if([this](const kv::Call& call) { return disk.refuse(call); });
  reads.end_expiry_round(ReadQueue::kAllExpiryRounds);
}

void Replica::State::step_tiering() {
  const bool is_current = core.leader() && writes.has_opened() && !repair.is_halted();
  cooling.step(
      now, {.has_keys = snapshots.has_keys(),
            .is_disk_full = disk.is_full(),
            .are_files_lost = disk.are_files_lost(),
            .may_need_snapshot = !is_current || snapshots.is_receiving(),
            .is_replaying = !writes.has_opened() && backlog.has_entries(),
            .is_making_snapshot = snapshots.maker().is_making(),
            .snapshot_bytes = cooling.is_active() ? snapshots.maker().bytes_to_come(machine) : 0,
            .disk_bytes = disk_bytes.now});
  if (cooling.take_wish_for_snapshot()) snapshots.renew();
  if (cooling.awaits_older_snapshots()) snapshots.drop_older();
  if (cooling.is_braked() && cooling.holds_entries()) extend_requests(now);
  snapshots.maker().set_awaited(cooling.is_braked());
  snapshots.set_disk_bytes(disk_bytes.now - std::min(disk_bytes.now, cooling.claimed_disk_bytes()));
  if (cooling.is_active()) repair.set_room(room_for_repairs(cooling), cooling.ahead_bytes());
  load_limits.has_cold_values = cooling.has_cold_values();
  load_limits.ahead_bytes = cooling.ahead_bytes();
  if (loaded != nullptr) load_limits.reading_bytes = loaded->reading_bytes();
  cold_write_check.step();
  const bool is_held =
      cooling.holds_entries() || repair.is_halted() || now < log_prefetcher.resume_at();
  raft::Hints(core).hold_committed(!committed.empty() && is_held);
}

void Replica::State::end_turn_of_tiering() {
  if (loaded == nullptr) return;
  const bool may_lag = cooling.has_cold_values() && writes.has_opened() && snapshots.has_keys() &&
                       !repair.is_halted() && !holds_results;
  const bool was_exhausted = pressures.is_exhausted();
  pressures.step(now, cooling.pressure(), may_lag);
  // Scripts that hide their keys pass the window, and most are not executed yet; see kv::Allowance.
  if (pressures.is_exhausted() && !was_exhausted)
    writes.revoke_if([this](const kv::Call& call) { return pressures.refuse(call); });
  const bool is_paced =
      cooling.has_cold_values() || pressures.holds_writes() || pressures.counts_hot_values();
  cold_window.work = is_paced ? cooling.window_work() : 0;
  cold_window.is_closed = pressures.holds_writes();
  cold_window.counts_hot_values = pressures.counts_hot_values();
  log_prefetcher.end_turn(committed);
  cooling.end_turn();
  if (loaded->has_reads()) output.cold_reads = loaded->take_reads();
}

// A write that needs a damaged value would halt this node. The only member of a cluster has nobody
// to repair it, so it reads the values of each write first.
bool Replica::State::must_check_writes() const {
  return load_limits.has_cold_values &&
         (core.membership().members.size() == 1 || repair.has_damage());
}

// Any entry that is proposed from now on has a later time than the reads that wait. A write that
// changes nothing brings one about, at the leader as at a follower.
void Replica::State::request_expiry() {
  if (!reads.wants_expiry()) return;
  const std::uint64_t round = reads.begin_expiry_round();
  const std::string null = null_reply();
  const std::array<std::string_view, 2> words{kv::kLocalReply, null};
  const kv::Call call = kv::parse_logged_call(words);
  if (disk.refuse(call) || writes.add(now, {kExpiryClient, round}, call)) {
    reads.end_expiry_round(round);
  }
}

void Replica::State::request_read_index() {
  if (!core.leader() || !has_served_rules()) return;
  if (const std::uint64_t read_id = reads.next_read_request(now)) core.read(read_id);
}

// See LocalReads::admit(). A new leader's clock is set by notice_leader().
std::optional<std::uint64_t> Replica::State::admit_locally(const kv::Call& read, bool is_barrier) {
  if (!local_reads.is_on() || !snapshots.has_keys() || leadership.term != core.term() ||
      !has_served_rules())
    return std::nullopt;
  return local_reads.admit(now, read, is_barrier);
}

void Replica::State::notice_membership() {
  if (is_joining) is_joining = !has_joined_at(core.commit_index());
  // After a truncation of the log, another membership may have the same index.
  const Index index = core.membership_index();
  if (membership_reported == core.membership() && membership_index_reported == index) return;
  output.membership = membership_reported = core.membership();
  membership_index_reported = index;
}

// A node that is added does not serve clients before it is a full member. Operators often replace
// one machine after another, and continue when the last one serves. The cluster could lose its
// majority if they continued earlier.
//
// The entries before HardState::votes_from say nothing: their memberships lack this node, or have
// an earlier node with its id. A node joins only once, so a learner that is promoted keeps serving.
bool Replica::State::has_joined_at(Index index) const {
  const Index added_at = core.votes_from().index;
  if (!added_at) return true;
  if (index < added_at) return false;
  const raft::Member* self = core.membership_at(index).find(core.id());
  return self == nullptr || self->voted || !(self->votes || self->joins);
}

// The reply to every request while this node can't serve clients.
std::optional<kv::Reply> Replica::State::refuse_all() const {
  if (is_joining) {
    return kv::Reply::error(resp::ErrorCode::kLoading,
                            {"this node is receiving the data from the other nodes"});
  }
  return refuse_wrong_data();
}

std::optional<kv::Reply> Replica::State::refuse_wrong_data() const {
  if (!state_check.may_be_wrong()) return std::nullopt;
  if (state_check.is_damaged()) return kv::Reply::error(resp::ErrorCode::kDamaged);
  return kv::Reply::error(resp::ErrorCode::kLoading,
                          {state_check.objection() + "; see `holdfast doctor`"});
}

// Replaces the replies to the requests that were accepted before the difference was noticed.
void Replica::State::withhold_wrong_data(std::vector<Completion>& completions) {
  if (!state_check.may_be_wrong()) return login_reads.clear();
  for (Completion& completion : completions) {
    if (completion.timings.was_in_log) {
      completion.reply = kv::Reply::error(
          resp::ErrorCode::kUnknownOutcome,
          {"the command was executed, but its reply may be wrong: " + state_check.objection()});
    } else if (!completion.reply.is_error() && login_reads.erase(completion.key.client) == 0) {
      completion = {completion.key, *refuse_wrong_data()};
    }
  }
}

std::optional<wire::StateDigest> Replica::State::state_to_compare() const {
  const auto history = snapshots.has_keys() ? machine.history() : std::nullopt;
  if (!history) return std::nullopt;
  return wire::StateDigest{machine.applied_index(), *history};
}

void Replica::State::follow_state_check() {
  if (auto error = state_check.step(now, core.membership()))
    output.errors.push_back(std::move(*error));
  // The folder of a node that has lost its files may belong to another node by now.
  if (disk.are_files_lost()) return;
  if (auto doubt = state_check.take_changed_doubt())
    output.snapshot_jobs.emplace_back(job::StoreDoubt{std::move(*doubt)});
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
  if (cooling.is_active()) {
    for (Completion& write : written) cooling.explain_oom(now, write.reply);
  }
  for (Notice& notice : output.notices) notice.completions_before += output.completions.size();
  gather(std::move(written));
  gather(reads.take_completions());
  gather(snapshots.take_completions());
  withhold_wrong_data(output.completions);
  gather(members.take_completions());
}

void Replica::State::run_core() {
  take_effects();
  snapshots.skip_installed(committed);
  if (!snapshots.has_keys() || holds_results || awaits_tiering()) return;
  if (committed.empty() && !next_load) return;
  const Instant began = config.stopwatch();
  Duration taken{};
  std::size_t done = 0;
  while (done < committed.size() && work_in_turn < config.turn_work_max && !pauses_entries) {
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
  local_reads.before_effects(now, disk.can_commit());
  raft::Effects effects = core.take_effects(now);
  std::ranges::move(effects.persist, std::back_inserter(output.persist));
  for (raft::Envelope& envelope : effects.messages) {
    auto* answer = std::get_if<raft::ReadIndexResponse>(&envelope.message);
    if (answer != nullptr && core.is_leader()) answer->time_ms = cluster_time_ms();
    output.messages.push_back({envelope.to, std::move(envelope.message)});
  }
  local_reads.after_effects(now);
  std::ranges::move(effects.committed, std::back_inserter(committed));
  for (raft::ReadGranted& grant : effects.reads_granted) {
    if (core.is_leader()) grant.time_ms = cluster_time_ms();
    if (is_halted_alone()) grant.index = machine.applied_index();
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
  CHECK(next.index == machine.applied_index().next() && next.index <= core.commit_index());
  CHECK(snapshots.has_keys());
  constexpr std::uint64_t kLateMs = 250;
  const bool is_command = next.entry.kind == raft::EntryKind::kCommand;
  // The nodes of other shards, also of removed ones, may ask for these messages later. The state
  // decides, because a replay of the log can add the second shard in the middle of a turn.
  kv::ApplyEvents::Interest wanted = interest;
  wanted.messages |= machine.shards().is_sharded();
  // A halted request is tried again without a wait, which would look like the end of the halt.
  const bool fetches = log_prefetcher.is_needed() && !repair.is_halted();
  OwnResults results(core.id(), next.index, writes, wanted, now, proposer.durable_at(next.index),
                     cooling, fetches ? &log_prefetcher : nullptr, output);
  const kv::Removals removals_before = machine.removals();
  // After a restart the log is replayed. The previous process has already counted its expirations
  // and evictions.
  const bool is_live = writes.has_opened();
  const bool was_paused = machine.is_inside_entry();
  work_in_turn += machine.apply(next.index, is_command ? next.entry.payload.view() : "", results,
                                config.turn_work_max - work_in_turn);
  pauses_entries = results.wants_pause();
  if (results.was_cut_short()) extend_requests(now);
  repair.note_halt(now);
  if (machine.halt() == kv::Halt::kInsideRequest) {
    output.read_failure = "a cold value could not be read in the middle of log entry " +
                          std::to_string(next.index.value());
    holds_results = true;
    return false;
  }
  const kv::Removals removed = machine.removals() - removals_before;
  if (is_live) removals += removed;
  // A turn evicts about one batch, so that a full cache causes no pause.
  work_in_turn += removed.keys_evicted * (config.turn_work_max / kv::Eviction::kVictimsMax);
  if (!is_live && writes.has_opened()) {
    output.snapshot_jobs.emplace_back(job::ReturnMemory{});
    // Only now this node has applied all entries from before its start, so only now it knows which
    // rules are in force. Writes that arrived earlier were not checked.
    writes.refuse_if([this](const kv::Call& call) { return check_rules(call); });
  }
  if (const auto digest = machine.digest_to_compare()) {
    digests_to_tell.push_back({machine.applied_index(), *digest});
    state_check.add(core.id(), digests_to_tell.back(), core.membership());
    holds_results |= state_check.awaits_votes();
  }
  if (is_command && !core.is_leader() && clock.estimate(now) > machine.cluster_time_ms() + kLateMs)
    machine.indexer().note_late_entry();
  if (!was_paused) {
    if (const auto offset_ms = time.applied(now, next.entry.term, writes.has_opened()))
      proposer.set_clock_offset(*offset_ms);
  }
  snapshots.free_dropped();
  if (machine.is_inside_entry()) return false;
  if (results.has_applied_own()) writes.limit_sent(machine.allowance().requests_that_fit());
  if (const auto work = is_command ? machine.allowance().hidden_work_per_script() : std::nullopt)
    cold_window.script_work = std::max(*work, cold_window.script_work / 8 * 7);
  snapshots.applied(raft::Log::cost(next.entry));
  return true;
}

void Replica::State::read_entries(RequestKey key, const EntriesRequest& request) {
  // The log of a node that is still joining can be saved all the same.
  const bool needs_only_log = request.after && !state_check.may_be_wrong();
  if (!needs_only_log && refuses(key, refuse_all())) return;
  const std::uint64_t unix_ms =
      std::max({reads.cluster_time_ms(), local_reads.complete_at_ms(), machine.cluster_time_ms()});
  snapshots.archive_feed().read(now, key, request, unix_ms);
}

void Replica::State::snapshot_done(SnapshotResult result) {
  if (auto* written = std::get_if<result::ColdValuesWritten>(&result))
    return cooling.on(now, *written);
  if (auto* tidied = std::get_if<result::ColdFilesTidied>(&result)) return cooling.on(now, *tidied);
  if (std::holds_alternative<result::SnapshotMade>(result)) cooling.snapshot_changed();
  if (!snapshots.done(now, std::move(result))) return;
  repair.note_halt(now);
  snapshots.skip_installed(committed);
  state_check.begin_again(core.leader());
  output.notices.push_back({writes.completed(), Notice::Skipped()});
  // The new state includes writes of this node's clients whose replies this node will never learn.
  const auto numbering = machine.progress_of(core.id());
  writes.skipped(numbering.epoch, numbering.next_seq);
}

void Replica::State::note_report(NodeId peer, const wire::Report& report) {
  time.receive(now, peer, report);
  disk.members().receive(now, peer, report);
  if (report.serving && peer == core.leader()) disk.note_committed(report.serving->applied);
  state_check.receive(peer, report, state_to_compare(), core.membership());
  holds_results |= state_check.awaits_votes();
  snapshots.turns().receive(now, peer, report);
  evictor.receive(now, peer, report);
  repair.receive(now, peer, report);
  pressures.receive(now, peer, report);
  learners.receive(peer, report);
  if (report.serving) snapshots.peers().note_applied(peer, report.serving->applied);
}

void Replica::State::note_alive(NodeId peer, const wire::Alive& alive) {
  if (alive.term != core.term()) return;
  // A single message may be sent during short work, too. During long work they follow each other.
  const bool is_repeated =
      now - std::exchange(alive_at[peer], now) < config.raft.election_timeout_min;
  const bool is_awaited = alive.leads ? peer == core.leader() : core.is_leader();
  if (is_repeated && is_awaited) extend_deadlines(now);
  if (!alive.leads) return raft::Hints(core).follower_is_alive(now, peer);
  if (peer != core.leader()) return;
  raft::Hints(core).peer_is_sending(now, peer);
  output.messages.push_back({peer, wire::Alive{.term = core.term()}});
}

}  // namespace holdfast::replica
