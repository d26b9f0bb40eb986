#include "kv/machine/state_machine.hpp"

#include <absl/cleanup/cleanup.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "base/check.hpp"
#include "base/overload.hpp"
#include "kv/compat/executors.hpp"
#include "kv/compat/first_release.hpp"
#include "kv/core/number_floor.hpp"
#include "kv/machine/state.hpp"
#include "kv/request/rights.hpp"
#include "kv/request/state_limits.hpp"
#include "kv/request/transaction.hpp"
#include "kv/shard_commands/restore_commands.hpp"
#include "kv/store/moving_keys.hpp"

namespace holdfast::kv {
namespace {

// How many expired keys a log entry removes at its beginning. A million of them at once would delay
// the entries that follow. If more are left, the leader proposes another entry.
constexpr std::size_t kExpiredMax = 1000;

// Refuses the call if it, or a command inside it, needs newer rules than `rules`; see kRules.
std::optional<Reply> refuse_newer(const Call& call, std::uint32_t rules) {
  if (!has_markers_for(call, rules)) return not_in_force(LoggedWords(call).words()[0]);
  if (call.row == nullptr) return std::nullopt;
  if (!has(rules, call.row->feature)) return not_in_force(call.args[0]);
  if (rules == kRules) return std::nullopt;
  const Transaction transaction = parse_transaction(call.args).value_or(Transaction());
  for (const Args words : transaction.commands) {
    if (auto refusal = refuse_newer(parse_logged_call(words), rules)) return refusal;
  }
  return std::nullopt;
}

// Returns the budget for a store with data tiering. It is always set, because the disks limit the
// data even without a memory limit. It is capped so that the sums in fill_of() can't overflow.
MemoryBudget tiered(MemoryBudget budget) {
  constexpr std::uint64_t kUnlimited = std::uint64_t{1} << 60;
  if (!budget.is_set()) budget = {.maxmemory = kUnlimited, .footprint_max = kUnlimited};
  budget.footprint_max = std::min(budget.footprint_max, kUnlimited);
  budget.is_tiered = true;
  return budget;
}

Allowance::Limits allowance_for(const State& state) {
  constexpr std::uint64_t kLeastBytes = 64 << 10;
  const Databases& databases = state.databases;
  if (!databases.tiering().is_on || !has(state.rules, feature::kEntryAllowance)) return {};
  const std::uint64_t memory = databases.tiering().memory_bytes_min();
  // A member that has replaced the only voter may not have told its room yet.
  const bool is_unknown = databases.tiering().find_member_without(0).has_value();
  if (memory == 0 && !is_unknown) return {};
  const std::uint64_t disk =
      databases.disk_bytes_max() == 0 ? UINT64_MAX : databases.disk_bytes_max();
  // Undeclared values are likely to be cold only once the data exceeds half of the memory.
  return {.written_bytes = std::max(std::min(memory / 8, disk / 32), kLeastBytes),
          .counts_hidden = databases.footprint() > memory / 2};
}

}  // namespace

Reply State::execute(const CommandBatch& batch, const Call& call, Execution& execution) {
  // The batch was validated before it was proposed, so another node knows the command. If this
  // node doesn't, the command needs newer rules, and the nodes that know it refuse it as well.
  if (!is_in_force(call, rules)) return not_in_force(args[0]);
  execution.database = call.database;
  execution.limits = call.limits;
  execution.sender = sender_name(call);
  const Activity::Request shown(script_guard.activity(), call.row);
  if (has(rules, feature::kMemoryBudget)) {
    // A request may have arrived just before the rules were raised.
    constexpr MemoryBudget kNoRoom{.maxmemory = 1, .footprint_max = 0};
    execution.memory = batch.memory.value_or(call.limits.memory_is_full ? kNoRoom : MemoryBudget());
    execution.user = nullptr;
    if (batch.memory && users.changed_at()) {
      auto user = check_rights(users, call, rules);
      if (!user) return std::move(user.error());
      execution.user = *user;
    }
  }
  if (databases.tiering().is_on) execution.memory = tiered(execution.memory);
  const ReplyLimit reply_limit(execution.memory);
  Reply reply = shards.is_sharded() ? execute_in_slot(call, execution) : execute(call, execution);
  if (!execution.audited_calls.counts.empty()) {
    const AuditedCalls calls = std::exchange(execution.audited_calls, {});
    // A request with a Refusal is sent again, so its calls are reported when it really runs.
    if (!reply.refusal())
      notifier.events->audited(notifier.origin, execution.sender, call.limits.address, calls);
  }
  update_feeds();
  if (request_limits.tiers_data != databases.tiering().is_on) follow_tiering_setting(execution);
  return reply;
}

// A request that meets an unreadable value must not fail, because it succeeds at the other
// replicas. So it is undone, and executed again when the value is repaired. The undo leaves the
// scripts that the request has cached, and the ACK in its session. That is harmless, because the
// next attempt would make the same changes.
bool State::try_execute(const CommandBatch& batch, const Call& call, Execution& execution,
                        std::uint64_t seq) {
  const std::uint64_t changes_before = databases.changes();
  const std::uint64_t work_before = work_done;
  const std::uint64_t draws_before = execution.draws;
  const auto catalog_version_before = shards.catalog_version;
  try {
    notifier.events->applied(batch.source, batch.epoch, seq, execute(batch, call, execution));
    return true;
  } catch (const UnreadableValue&) {
    const bool can_undo = journal.is_open();
    if (can_undo) journal.undo();
    halt = can_undo || databases.changes() == changes_before ? Halt::kBeforeRequest
                                                             : Halt::kInsideRequest;
    if (execution.is_postponed) halt = Halt::kNone;
    notifier.published_count = nullptr;
    work_done = work_before;
    execution.draws = draws_before;
    shards.catalog_version = catalog_version_before;
    return false;
  }
}

Reply State::execute(const Call& call, Execution& execution) {
  if (import.is_restoring() && is_refused_by_restore(call)) return restore_refusal();
  if (call.once) return execute_once(call, execution);
  if (!call.pop.empty()) return execute_pop(call, execution);
  return execute_request(*call.row, execution, call.args);
}

Reply State::execute_pop(const Call& call, Execution& execution) {
  const auto pop = Pop::decode(call.pop);
  if (!pop || !call.row->is_pop) return syntax_error();
  taken.elements.clear();
  execution.taken = &taken;
  const absl::Cleanup stop_taking = [&] { execution.taken = nullptr; };
  Reply reply = execute_request(*call.row, execution, call.args);
  // An error means that the pop was undone.
  if (!taken.elements.empty() && !reply.is_error())
    databases.holds().add(*pop, taken, databases[0].expired_until_ms());
  return reply;
}

void State::update_feeds() {
  feeds.pin_streams(databases);
  if (std::exchange(notifier.feed_writer, nullptr) != nullptr) work_done += feed_writer.append();
  if (!feeds.empty()) notifier.feed_writer = &feed_writer;
}

void State::apply(const CommandBatch& batch, ApplyEvents& events, std::uint64_t work_end) {
  const Pause from = std::exchange(pause, {}).value_or(Pause());
  const auto found = sources.find(batch.source);
  if (found == sources.end() || found->second.epoch != batch.epoch) return;
  SourceProgress& source = found->second;
  if (batch.first_seq > source.next_seq) {
    return events.gap(batch.source, batch.epoch, source.next_seq);
  }
  const bool is_repeated = batch.first_seq + batch.count <= source.next_seq;
  if (is_repeated) return;
  notifier.origin = {batch.source, batch.epoch};
  Execution execution{.executor = executor_for(rules, entry_is_of_first_release),
                      .databases = databases,
                      .sessions = sessions,
                      .scripts = scripts,
                      .libraries = libraries,
                      .users = users,
                      .subscribers = subscribers,
                      .notifier = notifier,
                      .request_limits = request_limits,
                      .import = import,
                      .journal = journal,
                      .feeds = feeds,
                      .declarations = declarations,
                      .shards = shards,
                      .guard = script_guard,
                      .index = applied_index,
                      .session_time_ms = session_time_ms,
                      .value_bytes_max = batch.value_bytes_max,
                      .rules = rules,
                      .work_done = work_done,
                      .keys_read = events.keys_read,
                      .draws = from.draws,
                      .feed_writer = &feed_writer,
                      .script_observer = &indexer,
                      .testimonies = &testimonies,
                      .pop_counts = &pop_counts};
  events.batch_begins(batch.source);
  const Allowance::Scope counted(allowance);
  // The request before which the entry has paused was allowed already. A halt may have counted a
  // part of it since.
  bool has_executed = false;
  Reader in(batch.commands.substr(from.command_offset));
  for (std::uint32_t i = from.command; i < batch.count; ++i) {
    if (i % kPrefetchMax == 0 && databases.size() >= kPrefetchKeysMin)
      prefetch(in, batch.count - i);
    const std::size_t offset = batch.commands.size() - in.remaining();
    get_command(in, args);
    CHECK(in.ok());
    if (batch.first_seq + i < source.next_seq) continue;
    if (has_executed && allowance.is_used_up())
      return events.cut_short(batch.source, batch.epoch, source.next_seq);
    const std::uint64_t revision = databases.revision();
    const std::uint64_t expiries = databases.expiries();
    const Call call = parse_logged_call(args);
    const bool may_go_on = work_done < work_end && !events.wants_pause_before(call);
    if (may_go_on) events.executing();
    if (!may_go_on || !try_execute(batch, call, execution, source.next_seq)) {
      pause = {.draws = execution.draws, .command = i, .command_offset = offset};
      return;
    }
    has_executed = true;
    allowance.note_request();
    ++source.next_seq;
    if (databases.revision() != revision) {
      ++changes;
      keep_up_with_expiries(expiries);
    }
    databases.rest();
  }
  CHECK(in.finished());
}

void State::apply(std::string_view payload, ApplyEvents& events, std::uint64_t work_end) {
  Reader in(payload.substr(pause ? pause->batch_offset : 0));
  if (!pause) {
    const auto header = get_entry_header(in);
    CHECK_MSG(header.has_value(), "malformed entry header");
    entry_is_of_first_release = is_of_first_release(payload);
    advance(*header);
    allowance.begin_entry(allowance_for(*this));
  }
  while (!in.at_end()) {
    const std::size_t offset = payload.size() - in.remaining();
    const auto batch = get_validated_batch(in);
    CHECK_MSG(batch.has_value(), "malformed batch");
    std::visit(Overload{[&](const CommandBatch& b) { apply(b, events, work_end); },
                        [&](const auto& b) { apply(b, events); }},
               *batch);
    update_feeds();  // a batch without commands may change keys, too
    if (!pause) continue;
    pause->batch_offset = offset;
    return;
  }
}

void State::prefetch(Reader commands, std::size_t count) {
  std::array<std::string_view, kPrefetchMax> keys;
  std::size_t known = 0;
  std::uint32_t database = 0;  // that of the last command; most clients use the same one
  for (count = std::min(count, keys.size()); count > 0; --count) {
    get_command(commands, args);
    const Call call = read_markers(args);
    database = call.database;
    // A wrong guess costs one lookup.
    if (const auto key = call.probable_key(); !key.empty()) keys[known++] = key;
  }
  std::as_const(databases)[database].prefetch(std::span(keys).first(known));
}

void State::advance(const EntryHeader& header) {
  const std::uint64_t step = std::max(header.cluster_ms, cluster_time_ms) - cluster_time_ms;
  cluster_time_ms += step;
  session_time_ms += step - std::min(step, header.leaderless_ms);
  sessions.expire(session_time_ms);
  notifier.origin = {};
  feeds.drop_expired(session_time_ms, databases);
  update_feeds();
  databases.advance(cluster_time_ms, kExpiredMax);
  update_feeds();
  // Some expired keys are still there, but reads don't find them any more.
  const std::uint64_t after_ms = std::exchange(reported_until_ms, databases[0].expired_until_ms());
  if (notifier.events->interest.expiries) databases.report_expired(after_ms);
  databases.rest();
}

// A request removes two expired keys or fields for each expiry that it has added, so these can't
// pile up.
void State::keep_up_with_expiries(std::uint64_t before) {
  constexpr std::uint64_t kRemovalWork = 500;
  const std::uint64_t now = databases.expiries();
  if (now <= before || !has(rules, feature::kPacedExpiry)) return;
  const Origin origin = std::exchange(notifier.origin, {});
  const std::size_t removed = databases.advance(cluster_time_ms, 2 * (now - before));
  work_done += kRemovalWork * removed;
  if (removed > 0) update_feeds();
  notifier.origin = origin;
}

void State::apply(const OpenEpoch& batch, ApplyEvents& events) {
  SourceProgress& source = sources[batch.source];
  if (source.epoch == applied_index) return;
  source = SourceProgress{.epoch = applied_index};
  events.opened(batch.source, batch.nonce, applied_index);
}

// The history begins with the rules that have it. So it is the same on all nodes, even if some of
// them started from snapshots without a history.
void State::apply(const RaiseRules& batch, ApplyEvents&) {
  if (!has(rules, feature::kWatchOfMissingKeys) &&
      has(batch.version, feature::kWatchOfMissingKeys)) {
    for (Keyspace& keyspace : databases.activate_all()) keyspace.numbering().forget_removed_keys();
  }
  if (!has(rules, feature::kQuorumRoom) && has(batch.version, feature::kQuorumRoom))
    keep_room_of_old_rules(databases, rules, batch.version);
  rules = std::max(rules, batch.version);
  databases.set_rules(rules);
  scripts.set_rules(rules);
  libraries.set_rules(rules);
  if (has(rules, feature::kMeasuredThrottle)) script_guard.begin_measuring();
  if (history == 0 && has(rules, feature::kHistory)) history = applied_index.value();
}

void State::apply(const Evict& batch, ApplyEvents&) {
  work_done += eviction.apply(batch);
  update_feeds();
}

void State::apply(const Renumber& batch, ApplyEvents&) {
  if (!has(rules, feature::kRenumbering)) return;
  if (std::exchange(renumbered_cluster, batch.cluster) == batch.cluster) return;
  declarations.begin_restored_cluster(rules);
  shards.forget_nodes();
  set_tiering_without_rooms(databases, databases.tiering().is_on, rules);
  std::uint64_t floor = std::max(floor_at(batch.cluster_ms), databases.revision_floor());
  std::uint64_t session_floor = floor;
  if (has(rules, feature::kShortNumbers) && batch.cluster % kShortNumbersIdFactor == 0) {
    std::uint64_t highest = databases.revision_floor();
    for (const Keyspace& keyspace : databases) highest = std::max(highest, keyspace.revision());
    const std::uint64_t backup_ms = databases[0].unix_ms();
    floor = floor_after({highest, backup_ms}, batch.cluster_ms);
    // In a store with shards, the ids of sessions are long from the beginning.
    if (!shards.has_several()) {
      session_floor = session_floor_after({sessions.last_id(), backup_ms}, applied_index.value(),
                                          batch.cluster_ms);
    }
  }
  databases.set_revision_floor(floor);
  sessions.restore_last_id(std::max(sessions.last_id(), session_floor));
  feeds.skip_to(floor);
  std::set<std::uint32_t> with_feeds;
  for (const Feed& feed : feeds) with_feeds.insert(feed.database);
  for (const std::uint32_t number : with_feeds) {
    feed_writer.note_change(number, std::nullopt, KeyChange::kWritten);
  }
}

void State::apply(const SetClockOffset& batch, ApplyEvents&) {
  if (!has(rules, feature::kClockOffset)) return;
  databases.set_clock_offset(batch.offset_ms);
  shards.slots.set_back_to(databases[0].unix_ms());
}

StateMachine::StateMachine(Limits limits) : state_(std::make_unique<State>(limits)) {}
StateMachine::StateMachine(std::unique_ptr<State> state) : state_(std::move(state)) {}
StateMachine::~StateMachine() = default;
StateMachine::StateMachine(StateMachine&&) noexcept = default;
StateMachine& StateMachine::operator=(StateMachine&&) noexcept = default;

std::uint64_t StateMachine::apply(Index index, std::string_view payload, ApplyEvents& events,
                                  std::uint64_t work_max) {
  State& state = *state_;
  CHECK(work_max > 0 && (state.pause ? index == state.applied_index : index > state.applied_index));
  if (!state.pause) {
    state.index_before = std::exchange(state.applied_index, index);
    state.work_done = 0;
  }
  const std::uint64_t work_before = state.work_done;
  const std::uint64_t work_end = work_before + std::min(work_max, UINT64_MAX - work_before);
  state.notifier.events = &events;
  state.halt = Halt::kNone;
  try {
    if (!payload.empty()) state.apply(payload, events, work_end);
    if (!state.pause) state.record(payload);
  } catch (const UnreadableValue&) {
    state.halt = Halt::kInsideRequest;
    state.pause = State::Pause();
  }
  state.notifier.events = nullptr;
  return state.work_done - work_before;
}

bool StateMachine::is_read(const Call& call) const {
  return is_reading_script(call, state_->scripts);
}
bool StateMachine::has_no_writes_flag(const Call& call) const {
  return kv::has_no_writes_flag(call, state_->scripts, state_->libraries);
}

std::optional<Reply> StateMachine::check_rules(const Call& call, std::uint32_t coming) const {
  const std::uint32_t rules = std::max(state_->rules, coming);
  if (!are_newer(kRules, rules)) return std::nullopt;  // this version has no newer command
  return refuse_newer(call, rules);
}

std::optional<StateMachine> StateMachine::take_dropped() {
  auto dropped = state_->databases.take_dropped();
  if (dropped.empty()) return std::nullopt;
  StateMachine holder;
  holder.state_->databases[0].stored().keep_dropped(std::move(dropped));
  return holder;
}

void StateMachine::drop_keys() {
  abandon_snapshot();
  state_->databases.clear();
}

void StateMachine::prefetch(std::uint32_t database, std::span<const std::string_view> keys) const {
  std::as_const(state_->databases)[database].prefetch(keys);
}

SourceProgress StateMachine::progress_of(NodeId source) const {
  const auto found = state_->sources.find(source);
  return found == state_->sources.end() ? SourceProgress() : found->second;
}

bool StateMachine::has_recorded_reply(std::uint64_t session, std::uint64_t request) const {
  const Session* found = state_->sessions.find(session);
  return found != nullptr && Sessions::find_reply(*found, request) != nullptr;
}

std::optional<std::uint64_t> StateMachine::next_expiry_ms() const {
  return state_->databases.next_expiry_ms();
}

bool StateMachine::is_feed(std::string_view key) const {
  return !state_->feeds.empty() && state_->feeds.is_stream_anywhere(key);
}

Index StateMachine::applied_index() const {
  return state_->pause ? state_->index_before : state_->applied_index;
}
bool StateMachine::is_inside_entry() const {
  return state_->pause.has_value();
}
std::size_t StateMachine::position_in_entry() const {
  return state_->pause ? state_->pause->batch_offset + state_->pause->command_offset : 0;
}
const Allowance& StateMachine::allowance() const {
  return state_->allowance;
}

Halt StateMachine::halt() const {
  return state_->halt;
}
std::uint64_t StateMachine::cluster_time_ms() const {
  return state_->cluster_time_ms;
}

const EventSetting& StateMachine::key_events() const {
  return state_->notifier.setting;
}

const RequestLimits& StateMachine::request_limits() const {
  return state_->request_limits;
}

const ImportState& StateMachine::import_state() const {
  return state_->import;
}

Eviction& StateMachine::eviction() {
  return state_->eviction;
}
const Eviction& StateMachine::eviction() const {
  return state_->eviction;
}

const Users& StateMachine::users() const {
  return state_->users;
}

const Holds& StateMachine::holds() const {
  return state_->databases.holds();
}

const Testimonies& StateMachine::testimonies() const {
  return state_->testimonies;
}

const Declarations& StateMachine::declarations() const {
  return state_->declarations;
}

const Scripts& StateMachine::kept_scripts() const {
  return state_->scripts;
}

const ScriptGuard& StateMachine::script_guard() const {
  return state_->script_guard;
}

Throttle& StateMachine::throttle_of_reads() const {
  return state_->script_guard.of_reads();
}

void StateMachine::show_activity_in(Activity* activity) {
  state_->script_guard.show_activity_in(activity);
}

const Subscribers& StateMachine::subscribers() const {
  return state_->subscribers;
}

std::uint32_t StateMachine::rules() const {
  return state_->rules;
}

std::uint64_t StateMachine::renumbered_cluster() const {
  return state_->renumbered_cluster;
}

std::uint64_t StateMachine::digest() {
  return state_->digest_with(state_->databases.digest(rules()));
}

std::optional<std::uint64_t> StateMachine::digest_to_compare() const {
  if (state_->pause || !state_->is_checkpoint()) return std::nullopt;
  return state_->history;
}

const Keyspace& StateMachine::keyspace(std::uint32_t database) const {
  return std::as_const(state_->databases)[database];
}
Keyspace& StateMachine::keyspace_to_change(std::uint32_t database) {
  return state_->databases[database];
}
std::size_t StateMachine::key_count() const {
  return state_->databases.size() - hidden_size(keyspace(0));
}
std::vector<DatabaseCounts> StateMachine::databases() const {
  std::vector<DatabaseCounts> counts;
  for (std::uint32_t number = 0; const Keyspace& keyspace : std::as_const(state_->databases)) {
    if (const std::size_t keys = keyspace.size() - hidden_size(keyspace); keys > 0) {
      counts.push_back({number, keys, std::min(keys, keyspace.expiring()),
                        keyspace.mean_expiry_ms(), keyspace.hashes_expiring()});
    }
    ++number;
  }
  return counts;
}
Removals StateMachine::removals() const {
  return {.keys_expired = state_->databases.expired(),
          .fields_expired = state_->databases.expired_fields(),
          .keys_evicted = eviction().evicted(),
          .scripts_evicted = state_->scripts.evicted(),
          .pops_returned = state_->pop_counts.returned,
          .pops_in_doubt = state_->pop_counts.in_doubt};
}
std::uint64_t StateMachine::change_count() const {
  return state_->changes;
}
std::uint64_t StateMachine::client_requests() const {
  return state_->client_requests;
}
std::uint64_t StateMachine::work_of_last_entry() const {
  return state_->work_done;
}
StateMachine::ScriptCounts StateMachine::scripts() const {
  return {.scripts = state_->scripts.size(),
          .libraries = state_->libraries.all().size(),
          .functions = state_->libraries.function_count(),
          .bytes = state_->scripts.bytes() + state_->libraries.bytes(),
          .library_bytes = state_->libraries.bytes()};
}
std::size_t StateMachine::session_count() const {
  return state_->sessions.size();
}
std::size_t StateMachine::session_reply_bytes() const {
  return state_->sessions.reply_bytes();
}

}  // namespace holdfast::kv
