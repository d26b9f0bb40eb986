// The state machine's functions that read the keys outside the log. None throws UnreadableValue.

#include <algorithm>
#include <array>
#include <boost/unordered/unordered_flat_set.hpp>
#include <utility>

#include "base/check.hpp"
#include "kv/cold/needed_parts.hpp"
#include "kv/cold/needed_values.hpp"
#include "kv/commands/estimates.hpp"
#include "kv/compat/executors.hpp"
#include "kv/index/index_reads.hpp"
#include "kv/machine/state.hpp"
#include "kv/request/pop_commands.hpp"
#include "kv/request/slot_guard.hpp"
#include "kv/request/transaction.hpp"
#include "kv/shard_commands/restore_commands.hpp"
#include "kv/store/load_limit.hpp"
#include "kv/store/loaded_values.hpp"

namespace holdfast::kv {

Reply State::read(const Call& call, const ReadContext& context, std::uint64_t work_max,
                  DetachedRead& detached) {
  CHECK(!call.once);
  const Args words = call.args;
  const Command* command = call.row;
  if (command == nullptr) return unknown_command(words);
  if (!call.is_valid()) return wrong_arity(command->name);
  if (import.is_restoring() && is_refused_by_restore(call)) return restore_refusal();
  if (command->keys.may_store && !command->writes(words)) {
    const std::string read_only = std::string(command->name) + "_ro";
    command = parse_call(std::array<std::string_view, 1>{read_only}).row;
  }
  std::optional<SlotGuard> guard;
  if (shards.is_sharded()) guard.emplace(shards).take_scope(call, rules);
  if (guard && !guard->admits(call)) return *guard->refusal();
  // A node catches up by a DBSIZE, and the tool that watches a move by a SCRIPT EXISTS.
  if (guard && command->has(flag::kReadonly | flag::kTransaction) && words.size() > 1 &&
      command->name != "script|exists")
    ++client_requests;
  const ReplyLimit reply_limit(context.memory);
  const Reading reading{.executor = executor_for(rules),
                        .databases = databases,
                        .scripts = scripts,
                        .libraries = libraries,
                        .users = users,
                        .subscribers = subscribers,
                        .request_limits = request_limits,
                        .import = import,
                        .guard = script_guard,
                        .rules = rules,
                        .database = call.database,
                        .limits = call.limits,
                        .context = context,
                        .slots = guard ? &*guard : nullptr,
                        .sender = sender_name(call)};
  const Activity::Request shown(reading.guard.activity(), command);
  if (const Keyspace& keyspace = reading.databases[call.database];
      keyspace.is_tiered() && may_need_loading(*command, databases))
    load_needed_values(*command, databases, keyspace, words);
  if (reads_indexes(*command)) return read_indexes(indexer, call, reading, work_max, detached);
  if (command->has(flag::kTransaction)) return read_transaction(call, reading);
  if (command->work.may_be_long()) detached = try_detach(*command, reading, words, work_max);
  if (detached && context.counts_as_use(command->flags)) {
    reading.databases[call.database].note_use(*command, words, true);
  }
  if (detached) return Reply::null();
  if (!guard) return reading.executor.read(*command, reading, words);  // saves a move
  Reply reply = reading.executor.read(*command, reading, words);
  if (guard->refusal()) reply = *guard->refusal();
  return reply;
}

Reply StateMachine::read(Args words, const ReadContext& context) const {
  DetachedRead never;
  return read(parse_logged_call(words), context, UINT64_MAX, never);
}

Reply StateMachine::read(const Call& call, const ReadContext& context, std::uint64_t work_max,
                         DetachedRead& detached) const {
  try {
    if (!tiering().is_on) return state_->read(call, context, work_max, detached);
    const LoadLimit limit(context.memory.request_bytes_max);
    return state_->read(call, context, work_max, detached);
  } catch (const UnreadableValue&) {
    return unreadable_value();
  } catch (const LoadLimitReached&) {
    return loads_too_much(context.memory.request_bytes_max);
  }
}

// The LoadLimit refuses a request beyond `bytes_max`, so its further values are not needed.
void StateMachine::for_each_cold_record(const Call& call, std::uint64_t bytes_max,
                                        absl::FunctionRef<void(const NeededRecord&)> visit) const {
  // Most requests have one key, and it is hot.
  const bool has_one_key = call.is_valid() && call.row->keys.has_only_one();
  if (has_one_key) {
    const Entry* entry = keyspace(call.database).tables().find(call.args[1]);
    if (entry == nullptr || (!entry->is_cold() && !entry->has_parts())) return;
  }
  std::uint64_t bytes = 0;
  const ColdValue* first = nullptr;
  boost::unordered_flat_set<const ColdValue*> others;
  const auto visit_within_limit = [&](const NeededRecord& record) {
    const ColdValue* value = &record.value();
    if (value == first || (bytes_max != 0 && bytes > bytes_max)) return;
    if (first != nullptr && !others.insert(value).second) return;
    if (first == nullptr) first = value;
    visit(record);
    bytes += value->summary.weight;
  };
  const auto visit_command = [&](const Call& one) {
    if (!one.is_valid()) return;
    for_each_needed_record(*one.row, state_->databases, keyspace(one.database), state_->feeds,
                           one.args, bytes_max, visit_within_limit);
  };
  const auto visit_key = [&](std::uint32_t database, std::string_view key) {
    const Entry* entry = keyspace(database).tables().find(key);
    if (entry != nullptr && entry->is_cold()) visit_within_limit({*entry});
  };
  if (call.is_valid() && call.row->for_each_staged_key != nullptr)
    call.row->for_each_staged_key(call.args, visit_key);
  if (call.is_valid() && call.row->name == Settlement::kName) {
    for_each_returning_key(Settlement::parse(call.args).value_or(Settlement()), state_->databases,
                           visit_key);
  }
  if (!call.has(flag::kTransaction)) return visit_command(call);
  const Transaction transaction = parse_transaction(call.args).value_or(Transaction());
  for (const Args words : transaction.commands) visit_command(parse_logged_call(words));
}

bool StateMachine::can_read_values_of(const Call& call, std::uint64_t bytes_max) const {
  const auto load_all = [&] {
    for_each_cold_record(call, bytes_max, [](const NeededRecord& record) {
      if (record.part == nullptr) return static_cast<void>(record.entry.content());
      record.part->file().loaded_values().note_user(record.entry.key());
      record.part->load();
    });
    return true;
  };
  return read_or(load_all, false);
}

bool StateMachine::may_load_any_part(const Call& call,
                                     absl::FunctionRef<bool(std::string_view)> is_meant) const {
  bool may_load = false;
  const auto examine = [&](const Call& one, bool is_alone) {
    if (!one.is_valid() || one.has(flag::kIgnoresValues | flag::kNeedsOnlySize)) return;
    for_each_key(one.row->keys, one.args, [&](std::size_t at) {
      const Entry* entry = keyspace(one.database).tables().find(one.args[at]);
      if (entry == nullptr || !entry->has_parts() || !is_meant(entry->key())) return;
      const Use use = one.row->keys.use_at(at, one.args);
      if (use == Use::kCreate || use == Use::kOverwrite || use == Use::kDelete) return;
      const CellNeeds needs = cell_needs_of(*one.row, *entry, one.args, at, rules());
      may_load |= needs.is_unbounded || (!is_alone && !needs.ranges.empty());
    });
  };
  examine(call, true);
  if (!call.has(flag::kTransaction)) return may_load;
  const Transaction transaction = parse_transaction(call.args).value_or(Transaction());
  for (const Args words : transaction.commands) examine(parse_logged_call(words), false);
  return may_load;
}

std::uint64_t StateMachine::take_value_lookups() {
  return state_->databases.take_lookups();
}

// If a stream can't be read, the client does not wait, and its command then meets the damage.
std::optional<Waiting> StateMachine::waiting_of(const Call& call,
                                                std::span<std::string> words) const {
  return read_or([&] { return kv::waiting_of(state_->databases, call, words); }, std::nullopt);
}

std::uint64_t StateMachine::available(const Awaited& awaited) const {
  return read_or([&] { return kv::available(state_->databases, awaited); }, UINT64_MAX);
}

// A few estimates need the value itself. If it is on the disk, the stubs' sizes are used instead.
std::uint64_t StateMachine::estimate_work(const Call& call) const {
  if (!call.is_valid() || !call.row->work.may_be_long()) return 0;
  const Keyspace& keys = keyspace(call.database);
  const auto estimate = [&] {
    const LoadedValues::WithoutDisk without_disk;
    return std::optional(work_with_reply(*call.row, keys, call.args));
  };
  if (const auto work = read_or(estimate, std::nullopt)) return *work;
  std::uint64_t work = 0;
  for_each_key(call.row->keys, call.args,
               [&](std::size_t at) { work += work_of_value(keys, call.args[at]); });
  return work;
}

bool StateMachine::may_see_due_key(const Call& call, std::uint64_t time_ms) const {
  if (call.has(flag::kTransaction)) {
    if (next_expiry_ms().value_or(UINT64_MAX) > time_ms) return false;
    const Transaction transaction = parse_transaction(call.args).value_or(Transaction());
    const auto is_watch_due = [&](const Transaction::Watch& watch) {
      const std::array<std::string_view, 2> words{kVersions, watch.key};
      Call versions = parse_logged_call(words);
      versions.database = watch.database;
      return may_see_due_key(versions, time_ms);
    };
    return std::ranges::any_of(transaction.watches, is_watch_due) ||
           std::ranges::any_of(transaction.commands, [&](Args words) {
             return words[0] != kLocalReply && may_see_due_key(parse_logged_call(words), time_ms);
           });
  }
  const Keyspace& keyspace = std::as_const(state_->databases)[call.database];
  const bool is_any_due = keyspace.next_expiry_ms().value_or(UINT64_MAX) <= time_ms;
  if (!is_any_due || time_ms <= cluster_time_ms() || !call.is_valid()) return false;
  bool has_keys = false, is_due = false;
  for_each_key(call.row->keys, call.args, [&](std::size_t at) {
    has_keys = true;
    const Entry* entry = keyspace.find(call.args[at]);
    if (entry == nullptr) return;
    const auto* hash = entry->resident<collection::Hash>();
    is_due =
        is_due || has_expired(*entry, time_ms) || (hash != nullptr && hash->expired(time_ms) > 0);
  });
  // Scripts and the patterns of SORT can read keys that the request does not name.
  return is_due || !has_keys || call.has(flag::kKeyPatterns | flag::kRunsScript);
}

}  // namespace holdfast::kv
