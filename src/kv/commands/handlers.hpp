#pragma once

#include <cstdint>
#include <variant>

#include "base/ids.hpp"
#include "kv/acl/users.hpp"
#include "kv/commands/step.hpp"
#include "kv/core/command.hpp"
#include "kv/core/placed_command.hpp"
#include "kv/machine/journal.hpp"
#include "kv/machine/libraries.hpp"
#include "kv/machine/scripts.hpp"
#include "kv/machine/sessions.hpp"
#include "kv/machine/work.hpp"
#include "kv/store/databases.hpp"

namespace holdfast::kv {

// The data that a write command may read and change, and properties of the log entry that has it.
struct Execution {
  Databases& databases;
  Sessions& sessions;
  Scripts& scripts;
  Libraries& libraries;
  Users& users;
  Notifier& notifier;
  RequestLimits& request_limits;
  Journal& journal;
  Index index;                    // of the log entry
  std::uint64_t session_time_ms;  // at the log entry; see State::session_time_ms
  std::uint32_t value_bytes_max;  // longest value that a command of the batch may make
  std::uint32_t rules;            // the rules in force; see kRules
  std::uint64_t& work_done;       // by the requests of the log entry so far
  KeyNames* keys_read = nullptr;  // see ReadContext
  std::uint64_t draws = 0;        // random numbers used so far by commands of the batch
  // The longest value that a write command may reply with. It must check this before it changes
  // anything. Only transactions set a limit, and only before kRulesAtRealSize.
  std::size_t replied_bytes_max = SIZE_MAX;
  std::uint32_t database = 0;  // the one in which the command is executed
  // A command subtracts the work that work_of() can't know in advance. Before kRulesAtRealSize, it
  // is what is left for the other commands of the transaction or script.
  std::uint64_t work_left = kWorkMax;
  ScriptLimits limits = {};
  // These are set from kRulesAtRealSize on.
  MemoryBudget memory = {};
  const User* user = nullptr;          // who sent the request; null: one who has all rights
  Step* step = nullptr;                // of the transaction or script that is being executed
  bool is_refused_for_memory = false;  // the outcome of the last execute_request()

  Keyspace& keyspace() const { return databases[database]; }
  // A seed for random choices. Each command gets another one, but it is equal on all replicas.
  std::uint64_t next_seed() { return index.value() + (++draws << 48); }
};

// The state that a read may use.
struct Reading {
  const Databases& databases;
  const Scripts& scripts;
  const Libraries& libraries;
  const Users& users;
  const RequestLimits& request_limits;
  std::uint32_t rules;  // the rules in force; see kRules
  std::uint32_t database;
  ScriptLimits limits;
  ReadContext context;
  Step* step = nullptr;  // as in Execution
};
inline Reading reading_of(const Execution& execution, const ReadContext& context) {
  return {.databases = execution.databases,
          .scripts = execution.scripts,
          .libraries = execution.libraries,
          .users = execution.users,
          .request_limits = execution.request_limits,
          .rules = execution.rules,
          .database = execution.database,
          .limits = execution.limits,
          .context = context,
          .step = execution.step};
}

// An estimate of the memory of the data that is equal on all replicas; see
// kv/core/memory_budget.hpp.
inline std::uint64_t footprint_of(const Databases& databases, const Libraries& libraries) {
  std::uint64_t sum = libraries.bytes();
  for (const Keyspace& keyspace : databases) sum += keyspace.footprint();
  return sum;
}

// The functions that execute commands. REQUIRES: the number of arguments matches the command's
// arity.
using ReadHandler = Reply (*)(const Keyspace& keyspace, Args args);
using ContextReadHandler = Reply (*)(const Keyspace& keyspace, const ReadContext& context,
                                     Args args);
// For reads whose replies have changed with the rules. Scripts and transactions see these replies,
// so they must follow the rules in force, just as writes do.
using RulesReadHandler = Reply (*)(const Keyspace& keyspace, std::uint32_t rules, Args args);
using WriteHandler = Reply (*)(Execution& execution, Args args);
// For commands that use scripts. `execution` is null if the command is executed as a read. A script
// must not change anything then.
using ScriptHandler = Reply (*)(const Reading& reading, Execution* execution, Args args);

struct Command {
  CommandSpec spec;
  std::variant<ReadHandler, ContextReadHandler, RulesReadHandler, WriteHandler, ScriptHandler>
      handler;
  bool once = true;  // allowed inside ONCE and in a transaction
  Work work = Work::kNothing;
  std::uint32_t rules = 1;  // the first version of the rules that has the command; see kRules
};

std::span<const Command> command_rows();  // sorted by name
// Like find_command(), but also finds the internal commands, which no client can send.
const Command* find_handler(Args args);
const Command* find_internal(std::string_view name);
// Returns the command if `rules` have it with this number of arguments, otherwise null; see kRules.
// Versions of Holdfast agree on this, also if some of them don't know the command.
const Command* find_in_force(const PlacedCommand& command, std::uint32_t rules);
// Executes a command that is part of a log entry.
Reply execute(const Command& command, Execution& execution, Args args);
// Executes a command as a read. REQUIRES: it has no WriteHandler.
Reply execute(const Command& command, const Reading& reading, Args args);
// The same for a command that needs only keys. REQUIRES: it has no ScriptHandler either.
Reply execute(const Command& command, const Keyspace& keyspace, std::uint32_t rules,
              const ReadContext& context, Args args);
// Like execute(), for a client's whole request. A request that reaches a limit is refused, and
// has changed nothing.
Reply execute_request(const Command& command, Execution& execution, Args args);
Reply execute_request(const Command& command, const Reading& reading, Args args);
// Like execute(), for a command in a transaction or script. If the step has reached a limit
// afterwards, the reply means nothing. REQUIRES: `step` is set.
Reply execute_part(const Command& command, Execution& execution, Args args);
Reply execute_part(const Command& command, const Reading& reading, Args args);
// [ASYNC | SYNC]. The options of commands that remove everything; they have no effect.
bool are_flush_options(Args words);

Reply do_bitcount(const Keyspace& keyspace, std::uint32_t rules, Args args);
Reply do_bitfield_ro(const Keyspace& keyspace, Args args);
Reply do_bitpos(const Keyspace& keyspace, std::uint32_t rules, Args args);
Reply do_count_keys_in_slot(const Keyspace& keyspace, Args args);
Reply do_dbsize(const Keyspace& keyspace, Args args);
Reply do_digest(const Keyspace& keyspace, Args args);
Reply do_dump(const Keyspace& keyspace, Args args);
Reply do_exists(const Keyspace& keyspace, Args args);
Reply do_expiretime(const Keyspace& keyspace, Args args);
Reply do_get(const Keyspace& keyspace, Args args);
Reply do_get_keys_in_slot(const Keyspace& keyspace, Args args);
Reply do_getbit(const Keyspace& keyspace, Args args);
Reply do_getrange(const Keyspace& keyspace, Args args);
Reply do_keys(const Keyspace& keyspace, Args args);
Reply do_lcs(const Keyspace& keyspace, Args args);
Reply do_memory_usage(const Keyspace& keyspace, const ReadContext& context, Args args);
Reply do_mget(const Keyspace& keyspace, Args args);
Reply do_object_encoding(const Keyspace& keyspace, Args args);
Reply do_object_freq(const Keyspace& keyspace, Args args);
Reply do_object_idletime(const Keyspace& keyspace, Args args);
Reply do_object_refcount(const Keyspace& keyspace, Args args);
Reply do_pexpiretime(const Keyspace& keyspace, Args args);
Reply do_pttl(const Keyspace& keyspace, const ReadContext& context, Args args);
Reply do_randomkey(const Keyspace& keyspace, const ReadContext& context, Args args);
Reply do_revision(const Keyspace& keyspace, Args args);
Reply do_scan(const Keyspace& keyspace, std::uint32_t rules, Args args);
Reply do_strlen(const Keyspace& keyspace, Args args);
Reply do_ttl(const Keyspace& keyspace, const ReadContext& context, Args args);
Reply do_type(const Keyspace& keyspace, Args args);

Reply do_append(Execution& execution, Args args);
Reply do_bitfield(Execution& execution, Args args);
Reply do_bitop(Execution& execution, Args args);
Reply do_copy(Execution& execution, Args args);
Reply do_decr(Execution& execution, Args args);
Reply do_decrby(Execution& execution, Args args);
Reply do_del(Execution& execution, Args args);
Reply do_delex(Execution& execution, Args args);
Reply do_delifeq(Execution& execution, Args args);
Reply do_expire(Execution& execution, Args args);
Reply do_expireat(Execution& execution, Args args);
Reply do_flushall(Execution& execution, Args args);
Reply do_flushdb(Execution& execution, Args args);
Reply do_getdel(Execution& execution, Args args);
Reply do_getex(Execution& execution, Args args);
Reply do_getset(Execution& execution, Args args);
Reply do_incr(Execution& execution, Args args);
Reply do_incrby(Execution& execution, Args args);
Reply do_incrbyfloat(Execution& execution, Args args);
Reply do_mset(Execution& execution, Args args);
Reply do_move(Execution& execution, Args args);
Reply do_msetex(Execution& execution, Args args);
Reply do_msetnx(Execution& execution, Args args);
Reply do_persist(Execution& execution, Args args);
Reply do_pexpire(Execution& execution, Args args);
Reply do_pexpireat(Execution& execution, Args args);
Reply do_psetex(Execution& execution, Args args);
Reply do_rename(Execution& execution, Args args);
Reply do_renamenx(Execution& execution, Args args);
Reply do_restore(Execution& execution, Args args);
Reply do_set(Execution& execution, Args args);
Reply do_setbit(Execution& execution, Args args);
Reply do_setex(Execution& execution, Args args);
Reply do_setnx(Execution& execution, Args args);
Reply do_setrange(Execution& execution, Args args);
Reply do_swapdb(Execution& execution, Args args);

// message_commands.cpp
Reply do_publish(Execution& execution, Args args);
Reply do_spublish(Execution& execution, Args args);
Reply do_set_key_events(Execution& execution, Args args);

// script_commands.cpp
Reply do_eval(const Reading& reading, Execution* execution, Args args);
Reply do_eval_ro(const Reading& reading, Execution* execution, Args args);
Reply do_evalsha(const Reading& reading, Execution* execution, Args args);
Reply do_evalsha_ro(const Reading& reading, Execution* execution, Args args);
Reply do_fcall(const Reading& reading, Execution* execution, Args args);
Reply do_fcall_ro(const Reading& reading, Execution* execution, Args args);
Reply do_script_exists(const Reading& reading, Execution* execution, Args args);
Reply do_script_show(const Reading& reading, Execution* execution, Args args);
Reply do_script_flush(Execution& execution, Args args);
Reply do_script_load(Execution& execution, Args args);

// function_commands.cpp
Reply do_function_dump(const Reading& reading, Execution* execution, Args args);
Reply do_function_list(const Reading& reading, Execution* execution, Args args);
Reply do_function_stats(const Reading& reading, Execution* execution, Args args);
Reply do_function_delete(Execution& execution, Args args);
Reply do_function_flush(Execution& execution, Args args);
Reply do_function_load(Execution& execution, Args args);
Reply do_function_restore(Execution& execution, Args args);

// users.cpp
Reply do_configure(Execution& execution, Args args);
Reply do_delete_users(Execution& execution, Args args);
Reply do_set_user(Execution& execution, Args args);

Reply do_once(Execution& execution, Args args);
Reply do_session(Execution& execution, Args args);

}  // namespace holdfast::kv
