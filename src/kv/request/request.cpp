// Executes a client's request within its limits, as a whole or not at all.

#include "kv/request/request.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/overload.hpp"
#include "base/work_meter.hpp"
#include "kv/cold/needed_values.hpp"
#include "kv/commands/estimates.hpp"
#include "kv/core/scratch_limit.hpp"
#include "kv/request/executor.hpp"
#include "kv/request/script_replies.hpp"
#include "kv/request/write_effect.hpp"
#include "kv/store/allowance.hpp"
#include "kv/store/apply_events.hpp"
#include "kv/store/feed_writer.hpp"
#include "kv/store/load_limit.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

bool is_script(const Command& command) {
  return command.has(flag::kRunsScript);
}

// Returns the context for a read in a log entry. next_seed() advances the replicated random
// generator, and so affects what a later SPOP returns. To change for which commands next_seed() is
// called, you must therefore add a feature to rules.hpp.
ReadContext next_context(const Command& command, Execution& execution) {
  return {.now_ms = execution.keyspace().now_ms(),
          .seed = command.has(flag::kOfThisNode) ? 0 : execution.next_seed(),
          .is_replicated = true,
          .keys_read = execution.keys_read,
          .draws_evenly = has(execution.rules, feature::kEvenDraws)};
}

Reply call_handler(const Command& command, Execution& execution, Args args) {
  return std::visit(Overload{
                        [&](ReadHandler handler) { return handler(execution.keyspace(), args); },
                        [&](ContextReadHandler handler) {
                          return handler(execution.keyspace(), next_context(command, execution),
                                         args);
                        },
                        [&](RulesReadHandler handler) {
                          return handler(execution.keyspace(), execution.rules, args);
                        },
                        [&](WriteHandler handler) { return handler(execution, args); },
                        [&](ScriptHandler handler) {
                          const Allowance::Script running(command, args);
                          return handler(reading_of(execution, next_context(command, execution)),
                                         &execution, args);
                        },
                        [](std::monostate) -> Reply { std::unreachable(); },
                    },
                    command.run);
}

Reply too_much_work(const Command& command) {
  return Reply::error(
      resp::ErrorCode::kTooMuchWork,
      {command.name, std::string(kWorkRemedy) + ", or raise the limit with CONFIG SET " +
                         std::string(kWorkSetting)});
}

bool is_disk_fuller(const Execution& execution) {
  return fill_of(execution) > footprint_of(execution);
}

std::string disk_remedy(const Execution& execution) {
  if (!has(execution.rules, feature::kQuorumRoom)) return std::string(kOutOfDiskRemedy);
  const DiskLimit limit = execution.databases.tiering().limit_of_disks();
  const std::string disk = "the disk of node " + std::to_string(limit.node.value());
  return (limit.is_shared ? "Delete keys, or delete the other files on "
                          : "Delete keys, or enlarge ") +
         disk + "; see tiered_data_bytes_max in INFO";
}

MemoryGrowth growth_from_now(const Execution& execution) {
  const MemoryBudget& memory = execution.memory;
  return {memory, memory.is_set() ? fill_of(execution) : 0, execution.rules};
}

// Returns the FeedWriter if pending feed entries count toward a request's memory, or else null.
FeedWriter* counted_feeds(const Execution& execution) {
  return has(execution.rules, feature::kFeedMemory) ? execution.notifier.feed_writer : nullptr;
}

// Executes a write, and records its effect on memory in `growth`.
Reply execute_write(const Command& command, Execution& execution, Args args, MemoryGrowth& growth) {
  if (!growth.is_limited()) return execute(command, execution, args);
  const Databases& databases = execution.databases;
  const std::uint64_t revision = databases.revision();
  const std::size_t lasting = databases.lasting();
  std::optional<WriteEffect> effect;
  if (growth.needs_effect(command)) effect.emplace(databases);
  Reply reply = execute(command, execution, args);
  if (effect) effect->report(command, execution, args, growth);
  std::uint64_t footprint = fill_of(execution);
  if (FeedWriter* feeds = counted_feeds(execution)) {
    const std::uint64_t room = std::max(growth.ceiling(), footprint) - footprint;
    execution.note_work(feeds->end_command(command.has(flag::kDenyOom) ? room : UINT64_MAX));
    footprint += feeds->waiting_bytes();
  }
  growth.note_write(command, {.footprint = footprint,
                              .held_bytes = databases.held_bytes(),
                              .has_changed_keys = databases.revision() != revision,
                              .has_added_lasting_key = databases.lasting() > lasting});
  return reply;
}

// Executes a command whose result needs no check. If it throws, the journal is still open.
Reply execute_unguarded(const Command& command, Execution& execution, Args args) {
  if (!execution.needs_undo) return execute(command, execution, args);
  execution.journal.begin();
  Reply reply = execute(command, execution, args);
  execution.journal.commit();
  return reply;
}

// Executes a write outside a transaction or script. Undoes the write if it uses too much memory or
// damages a feed's stream.
//
// As in Redis, the command that first crosses the memory limit is allowed, so most commands need no
// undo journal. The journal is used in three cases:
// - may_refuse(): the command may turn out to add too much data, as in a full store.
// - `names_feed`: the command names a feed's stream.
// - `may_run_away`: the command's feed entries may far exceed the memory limit.
Reply execute_guarded(const Command& command, Execution& execution, Args args, bool names_feed) {
  MemoryGrowth growth = growth_from_now(execution);
  const bool is_growing = command.has(flag::kDenyOom);
  const FeedWriter* feeds = growth.is_limited() && is_growing ? counted_feeds(execution) : nullptr;
  const bool may_run_away = feeds != nullptr && feeds->bytes_for(args) > growth.room();
  if (!growth.may_refuse(command) && !names_feed && !may_run_away)
    return execute_unguarded(command, execution, args);
  execution.journal.begin();
  Reply reply = execute_write(command, execution, args, growth);
  if (auto misuse = names_feed ? execution.notifier.feed_writer->find_misuse() : std::nullopt) {
    execution.journal.undo();
    return Reply::error(std::move(*misuse));
  }
  if (growth.is_too_much_for_one(command) ||
      (feeds != nullptr && feeds->waiting_bytes() > 0 && growth.is_running_away())) {
    reply = out_of_room(execution);
    execution.journal.undo();
    execution.is_refused_for_memory = true;
    return reply;
  }
  execution.journal.commit();
  return reply;
}

// Executes a command that is not part of a transaction or script. Its work is estimated first, so a
// command that is too expensive is refused before it changes anything.
Reply execute_single(const Command& command, Execution& execution, Args args) {
  const std::uint64_t estimate = work_of(command, execution.keyspace(), execution.rules, args);
  if (estimate > execution.request_limits.work()) return too_much_work(command);
  const bool may_grow = MemoryGrowth::concerns(command, execution.memory, execution.rules);
  const std::uint64_t weight = execution.databases.weight(execution.rules);
  const FeedWriter* feed_writer = execution.notifier.feed_writer;
  const bool names_feed =
      feed_writer != nullptr && command.is_write() && feed_writer->names_stream(args);
  Reply reply = may_grow || names_feed ? execute_guarded(command, execution, args, names_feed)
                                       : execute_unguarded(command, execution, args);
  execution.work_done += estimate + execution.noted_work + full_bytes(reply) +
                         execution.databases.growth_since(weight, execution.rules);
  return reply;
}

// Whether a script failed with OOM because the client's node was over `maxmemory`. That node then
// sets memory_is_full in the log entry. Only the reply shows this failure; the RequestBudget does
// not notice it.
bool is_refused_by_full_node(const Reply& reply, const Execution& execution) {
  const auto* error = std::get_if<Reply::Error>(&reply.value);
  return error != nullptr && execution.limits.memory_is_full &&
         has(execution.rules, feature::kRepeatableOom) &&
         resp::classify_error(error->text).code == resp::ErrorCode::kOutOfMemory;
}

// Executes a transaction or a script.
Reply execute_with_budget(const Command& command, Execution& execution, Args args) {
  RequestBudget budget(execution.request_limits, growth_from_now(execution));
  execution.budget = &budget;
  execution.journal.begin();
  Reply reply = execute(command, execution, args);
  execution.budget = nullptr;
  execution.work_done += budget.work_done();
  if (budget.growth().is_too_much()) budget.stop(Limit::kMemory);
  if (auto limit = budget.reached()) {
    if (limit == Limit::kUnreadable) throw UnreadableValue();
    execution.is_refused_for_memory = limit == Limit::kMemory;
    if (execution.is_refused_for_memory && is_disk_fuller(execution)) {
      limit = Limit::kDisk;
      budget.set_disk_remedy(disk_remedy(execution));
    }
    execution.journal.undo();
    execution.audited_calls.note_undo();
    return budget.refusal(*limit, !is_script(command), execution.rules);
  }
  execution.is_refused_for_memory = is_refused_by_full_node(reply, execution);
  if (execution.is_refused_for_memory || (execution.aborts_at_error && reply.is_error())) {
    execution.journal.undo();
    execution.audited_calls.note_undo();
    return reply;
  }
  execution.journal.commit();
  if (execution.import_after) execution.import = std::move(*execution.import_after);
  return reply;
}

// Executes a command of a transaction or script by calling `run`. Charges `budget` with the
// estimated work, or with the work that the WorkMeter counted if that is more.
template <class Run>
Reply count_part(const Command& command, const Keyspace& keyspace, std::uint32_t rules, Args args,
                 RequestBudget& budget, const Run& run) {
  const WorkMeter meter;
  const auto visited = [&] { return has(rules, feature::kVisitedWork) ? meter.work() : 0; };
  const std::uint64_t left_before = budget.work_left();
  const PartWork work = work_of_part(command, keyspace, rules, args);
  if (!budget.spend(work.fixed + work.on_data)) return Reply::null();
  static_cast<void>(keyspace.take_noted_work());  // discard the value left by an earlier read
  Reply reply = run();
  if (is_script(command)) {
    budget.spend(visited());  // excludes the script's commands, which were charged one by one
    return reply;
  }
  const auto noted = keyspace.take_noted_work();
  if (noted && *noted < work.on_data) budget.give_back(work.on_data - *noted);
  const auto* error = std::get_if<Reply::Error>(&reply.value);
  if (error != nullptr && resp::row_of(error->code).is_fixed_limit) budget.stop_for(error->text);
  budget.spend(full_bytes(reply));
  const std::uint64_t paid = left_before - budget.work_left();
  budget.spend(std::max(visited(), paid) - paid);
  return reply;
}

// Calls `run`, which executes a part of a transaction or script. An exception must not pass through
// the Lua interpreter, so the budget stops the request instead.
template <class Run>
Reply stop_at_cold_failure(RequestBudget& budget, const Run& run) {
  try {
    return run();
  } catch (const UnreadableValue&) {
    budget.stop(Limit::kUnreadable);
  } catch (const LoadLimitReached&) {
    budget.stop(Limit::kLoad);
  } catch (const collection::PassMeter::LimitReached&) {
    budget.spend(UINT64_MAX);
  }
  return Reply::null();
}

// Calls `run`, which executes a command of a transaction or script, and charges the parts that it
// passes.
template <class Run>
Reply count_passes(const Command& command, const Keyspace& keyspace, Args args,
                   RequestBudget& budget, const Run& run) {
  if (!keyspace.tables().cold_rule().has_parts || is_script(command)) return run();
  std::uint64_t keys_id = keyspace.database();
  if (command.group == &group::kList || command.group == &group::kStream)
    for_each_key(command.keys, args,
                 [&](std::size_t at) { keys_id = checksum(args[at], keys_id); });
  const collection::PassMeter::Scope counted(budget.passes(), budget.work_left(), keys_id);
  Reply reply = run();
  budget.spend(budget.passes().work());
  return reply;
}

// A short request is executed again when its parts are read, so that the thread need not wait.
void maybe_postpone(const PartNeeds& needs, Execution& execution) {
  constexpr std::uint64_t kRepeatedWorkMax = 2 * kWorkAtOnce;
  if (needs.missing.empty() || execution.budget->work_done() > kRepeatedWorkMax) return;
  execution.is_postponed = execution.notifier.events->postpones_for(needs.missing);
  if (execution.is_postponed) throw UnreadableValue();
}

// Calls `load`, which loads the cold values for a command of a transaction or script.
template <class Load>
void load_for_part(std::uint32_t rules, RequestBudget& budget, const Load& load) {
  if (has(rules, feature::kPassingValues)) LoadLimit::begin_part();
  load();
  budget.spend(LoadLimit::take_work());
}

Reply execute_long_pass(const Command& command, Execution& execution, Args args) {
  collection::PassMeter meter;
  const collection::PassMeter::Scope counted(meter, execution.request_limits.work());
  execution.needs_undo = true;
  try {
    Reply reply = execution.executor.write(command, execution, args);
    execution.work_done += meter.work();
    return reply;
  } catch (const collection::PassMeter::LimitReached&) {
    if (execution.journal.is_open()) execution.journal.undo();
    execution.work_done += meter.work();
    return too_much_work(command);
  }
}

Reply execute_tiered_request(const Command& command, Execution& execution, Args args) {
  const MemoryBudget& memory = execution.memory;
  const LoadLimit limit(memory.is_tiered ? memory.request_bytes_max : 0);
  try {
    const Keyspace& keyspace = execution.keyspace();
    execution.needs_undo =
        may_need_loading(command, execution.databases) &&
        warm_needed_values(command, execution.databases, keyspace, execution.feeds, args).may_load;
    if (may_pass_many_cells(command, keyspace, args, execution.rules))
      return execute_long_pass(command, execution, args);
    return execution.executor.write(command, execution, args);
  } catch (const LoadLimitReached&) {
    if (execution.journal.is_open()) execution.journal.undo();
    return loads_too_much(memory.request_bytes_max);
  }
}

Reply execute_write_part(const Command& command, Execution& execution, Args args) {
  constexpr std::uint64_t kNewKeyWork = 1000;  // includes the cost of undoing the insertion
  RequestBudget& budget = *execution.budget;
  execution.noted_work = 0;
  const std::uint64_t weight = execution.databases.weight(execution.rules);
  const std::size_t keys = execution.databases.size();
  Reply reply = execute_write(command, execution, args, budget.growth());
  if (budget.growth().is_running_away()) budget.stop(Limit::kMemory);
  std::size_t held_bytes = execution.journal.message_bytes();
  if (FeedWriter* feed_writer = execution.notifier.feed_writer) {
    if (const auto misuse = feed_writer->find_misuse()) budget.stop_for(*misuse);
    budget.spend(feed_writer->end_command());
    held_bytes += feed_writer->waiting_bytes();
  }
  budget.note_messages(held_bytes);
  const std::size_t new_keys = std::max(execution.databases.size(), keys) - keys;
  budget.spend(execution.noted_work + kNewKeyWork * new_keys +
               execution.databases.growth_since(weight, execution.rules));
  return reply;
}

Reply write_with_undo(const Command& command, Execution& execution, Args args) {
  const bool has_parts = command.has(flag::kRunsScript | flag::kTransaction);
  return has_parts ? execute_with_budget(command, execution, args)
                   : execute_single(command, execution, args);
}

// Executes a read, and adds its work to ReadContext::work_done. This is a separate function with
// one return statement, so that the compiler can elide the move of the reply.
Reply read_and_count(const Command& command, const Reading& reading, Args args,
                     std::uint64_t estimate) {
  Reply reply = execute(command, reading, args);
  if (std::uint64_t* done = reading.context.work_done) *done += estimate + full_bytes(reply);
  return reply;
}

Reply read_within_limits(const Command& command, const Reading& reading, Args args) {
  std::uint64_t* const done = reading.context.work_done;
  if (is_script(command)) {
    RequestBudget budget(reading.request_limits, MemoryGrowth(reading.context.memory, 0));
    Reading within = reading;
    within.budget = &budget;
    Reply reply = execute(command, within, args);
    if (done != nullptr) *done += budget.work_done();
    const auto limit = budget.reached();
    return limit ? budget.refusal(*limit, false, reading.rules) : std::move(reply);
  }
  const std::uint64_t estimate =
      work_of(command, reading.databases[reading.database], kRules, args);
  if (estimate > reading.request_limits.work()) return too_much_work(command);
  return read_and_count(command, reading, args, estimate);
}

Limit limit_of(script::LimitReached reached) {
  switch (reached) {
    case script::LimitReached::kSteps:
      return Limit::kWork;
    case script::LimitReached::kMemory:
      return Limit::kScriptMemory;
    case script::LimitReached::kReply:
      break;
  }
  return Limit::kOneReply;
}

// Runs a script within the request's budget. One step of the Lua interpreter is one unit of work.
Reply run_script_in_budget(const Reading& reading, Execution* execution, ScriptCalls::Rights rights,
                           RunScript run) {
  RequestBudget& budget = *reading.budget;
  if (rights.may_exceed_maxmemory) budget.growth().allow_excess();
  ScriptCalls calls(reading, execution, rights);
  const std::uint64_t work_before = budget.work_left();
  ScriptReply result(ReplyLimit::bytes());
  const script::Outcome outcome = run({.steps_max = static_cast<std::int64_t>(work_before),
                                       .memory_bytes_max = budget.script_memory_bytes()},
                                      calls, result);
  if (outcome.limit) budget.stop(limit_of(*outcome.limit));
  // `outcome.steps` includes the work of the commands that the script called. Those were charged
  // already, so charge only the remainder.
  const std::uint64_t counted = work_before - budget.work_left();
  budget.spend(std::max(static_cast<std::uint64_t>(outcome.steps), counted) - counted);
  return budget.reached() ? Reply::null() : result.take();
}

}  // namespace

constexpr Executor kExecutorWithUndo{
    .write = write_with_undo, .read = read_within_limits, .run_script = run_script_in_budget};

std::uint64_t fill_of(const Execution& execution) {
  const std::uint64_t footprint = footprint_of(execution);
  if (!execution.memory.is_tiered) return footprint;
  const Databases& databases = execution.databases;
  const std::uint64_t disk_bytes_max = databases.disk_bytes_max();
  if (disk_bytes_max == 0) return footprint;
  const std::uint64_t shifted =
      execution.memory.footprint_max + databases.disk_bytes(execution.rules);
  return std::max(footprint, shifted - std::min(shifted, disk_bytes_max));
}

Reply out_of_room(const Execution& execution) {
  if (!is_disk_fuller(execution)) return out_of_memory();
  return Reply::error(resp::ErrorCode::kOutOfMemory,
                      {std::string(kOutOfDiskCause) + " " + disk_remedy(execution)});
}

Reply execute(const Command& command, Execution& execution, Args args) {
  if (execution.import.is_active() && !execution.import_after &&
      is_refused_by_import(command, args)) {
    execution.aborts_at_error = true;
    return import_refusal(execution.import);
  }
  std::as_const(execution.databases)[execution.database].note_use(command, args, false);
  if (!command.work.may_be_long()) return call_handler(command, execution, args);
  const std::uint64_t bytes_max = ScratchLimit::bytes_for(
      execution.memory, footprint_of(execution), execution.memory.is_tiered, execution.rules);
  return ScratchLimit::run(bytes_max, [&] { return call_handler(command, execution, args); });
}

Reply execute(const Command& command, const Reading& reading, Args args) {
  if (const auto* handler = std::get_if<ScriptHandler>(&command.run)) {
    return (*handler)(reading, nullptr, args);
  }
  const Keyspace& keyspace = reading.databases[reading.database];
  if (reading.context.counts_as_use(command.flags)) {
    keyspace.note_use(command, args, !reading.context.is_replicated);
  }
  const auto read = [&] {
    return execute(command, keyspace, reading.rules, reading.context, args);
  };
  if (!command.work.may_be_long()) return read();
  return ScratchLimit::run(scratch_bytes_max(reading), read);
}

std::uint64_t scratch_bytes_max(const Reading& reading) {
  return ScratchLimit::bytes_for(reading.context.memory, footprint_of(reading),
                                 reading.databases.tiering().is_on, reading.rules);
}

Reply execute(const Command& command, const Keyspace& keyspace, std::uint32_t rules,
              const ReadContext& context, Args args) {
  return std::visit(
      Overload{
          [&](ReadHandler handler) { return handler(keyspace, args); },
          [&](ContextReadHandler handler) { return handler(keyspace, context, args); },
          [&](RulesReadHandler handler) { return handler(keyspace, rules, args); },
          [&](auto) -> Reply {
            check_failed("read() was called with a command that writes", command.name);
          },
      },
      command.run);
}

Reply execute_request(const Command& command, Execution& execution, Args args) {
  execution.noted_work = 0;
  execution.is_refused_for_memory = false;
  execution.aborts_at_error = false;
  execution.needs_undo = false;
  execution.import_after.reset();
  if (command.has(flag::kAlone)) return execute(command, execution, args);
  const bool is_tiered = execution.memory.is_tiered ||
                         std::as_const(execution.databases)[execution.database].is_tiered();
  if (is_tiered) return execute_tiered_request(command, execution, args);
  return execution.executor.write(command, execution, args);
}

Reply execute_part(const Command& command, Execution& execution, Args args) {
  const bool writes = command.is_write() && !is_script(command);
  Keyspace& keyspace = execution.keyspace();
  return stop_at_cold_failure(*execution.budget, [&] {
    if (keyspace.is_tiered()) {
      load_for_part(execution.rules, *execution.budget, [&] {
        maybe_postpone(
            warm_needed_values(command, execution.databases, keyspace, execution.feeds, args),
            execution);
      });
    }
    return count_passes(command, keyspace, args, *execution.budget, [&] {
      return count_part(command, keyspace, execution.rules, args, *execution.budget, [&] {
        return writes ? execute_write_part(command, execution, args)
                      : execute(command, execution, args);
      });
    });
  });
}

Reply execute_part(const Command& command, Reading& reading, Args args) {
  reading.context.seed = Prng(reading.context.seed).next();
  const Keyspace& keyspace = reading.databases[reading.database];
  return stop_at_cold_failure(*reading.budget, [&] {
    if (keyspace.is_tiered()) {
      load_for_part(reading.rules, *reading.budget,
                    [&] { load_needed_values(command, reading.databases, keyspace, args); });
    }
    return count_passes(command, keyspace, args, *reading.budget, [&] {
      return count_part(command, keyspace, reading.rules, args, *reading.budget,
                        [&] { return execute(command, reading, args); });
    });
  });
}

}  // namespace holdfast::kv
