#include <algorithm>
#include <expected>
#include <utility>

#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/script_observer.hpp"
#include "kv/core/text.hpp"
#include "kv/request/executor.hpp"
#include "kv/request/routed_request.hpp"
#include "kv/request/slot_guard.hpp"
#include "kv/request/state_limits.hpp"
#include "kv/shards/shard_state.hpp"
#include "kv/state/script_guard.hpp"
#include "resp/errors.hpp"
#include "script/sha1.hpp"

// EVAL, FCALL and SCRIPT; see docs/scripts.md.

namespace holdfast::kv {
namespace {

enum class Access : bool { kReadOnly, kReadWrite };

struct KeysAndArgs {
  Args keys;
  Args args;
};

// Reads `numkeys key … arg …`, which begins at the third word. `not_a_number` is the error if
// numkeys is not an integer.
std::expected<KeysAndArgs, Reply> split_args(Args args, const Reply& not_a_number) {
  const auto count = parse_integer(args[2]);
  const Args rest = args.subspan(3);
  if (!count) return std::unexpected(not_a_number);
  if (*count > static_cast<std::int64_t>(rest.size())) {
    return std::unexpected(Reply::error("ERR Number of keys can't be greater than number of args"));
  }
  if (*count < 0) return std::unexpected(Reply::error("ERR Number of keys can't be negative"));
  const auto keys = static_cast<std::size_t>(*count);
  return KeysAndArgs{rest.first(keys), rest.subspan(keys)};
}

std::uint32_t random_seed(const Reading& reading) {
  return static_cast<std::uint32_t>(reading.context.seed ^ reading.context.seed >> 32);
}

// `flags` are those of the script or function, or nothing if it does not say what it does. Then the
// commands that it calls decide. `run` executes it.
template <class Execute>
Reply run_script(const Reading& reading, Execution* execution, Access access,
                 const std::optional<script::Flags>& flags, const KeysAndArgs& words,
                 const Execute& run) {
  const std::optional<std::string_view>& name = reading.limits.user;
  const User* user = name                   ? reading.users.find(*name)
                     : execution != nullptr ? execution->user
                                            : nullptr;
  if (name && user == nullptr)
    return Reply::error(resp::ErrorCode::kNoPermission, {"the user of this script was deleted"});
  const auto has = [&](script::Flag flag) { return flags && flags->test(flag); };
  if (has(script::kNoCluster) && reading.slots != nullptr &&
      reading.slots->is_sharded(reading.database))
    return Reply::error("ERR Can not run script on cluster, 'no-cluster' flag is set.");
  const bool only_reads = has(script::kNoWrites);
  if (flags && !only_reads && access == Access::kReadOnly) {
    return Reply::error("ERR Can not execute a script with write flag using *_ro command.");
  }
  const bool may_write = execution != nullptr && access == Access::kReadWrite && !only_reads;
  const bool may_grow = !reading.limits.memory_is_full || has(script::kAllowOom);
  if (flags && !only_reads && !may_grow) return out_of_memory();
  const ScriptCalls::Rights rights{.may_write = may_write,
                                   .may_grow = may_grow,
                                   .may_exceed_maxmemory = has(script::kAllowOom),
                                   .may_cross_slots = !flags || has(script::kAllowCrossSlotKeys),
                                   .user = user};
  return reading.executor.run_script(reading, execution, rights, [&](auto&&... how) {
    return run(script::Call{words.keys, words.args, random_seed(reading)}, how...);
  });
}

Reply run_script(const Reading& reading, Execution* execution, Access access,
                 const script::Script& script, const KeysAndArgs& words) {
  return reading.guard.run(reading, script.hash(), {}, [&] {
    return run_script(reading, execution, access, script.flags(), words,
                      [&](auto&&... how) { return script.run(how...); });
  });
}

Reply no_such_script() {
  return Reply::error("NOSCRIPT No matching script. Please use EVAL.");
}

Reply eval(const Reading& reading, Execution* execution, Access access, Args args) {
  const auto words = split_args(args, not_an_integer());
  if (!words) return words.error();
  const auto script = reading.scripts.compile(args[1], compiler_bytes_max(execution));
  if (!script) return Reply::error(script.error());
  if (execution != nullptr)
    execution->scripts.keep(*script, args[1], execution->index, evaluated_bytes_max(*execution));
  return run_script(reading, execution, access, **script, *words);
}

Reply evalsha(const Reading& reading, Execution* execution, Access access, Args args) {
  const auto words = split_args(args, not_an_integer());
  if (!words) return words.error();
  const Scripts::Script script = reading.scripts.find(args[1]);
  if (script == nullptr) return no_such_script();
  if (execution != nullptr) execution->scripts.note_use(*script, execution->index);
  return run_script(reading, execution, access, *script, *words);
}

Reply fcall(const Reading& reading, Execution* execution, Access access, Args args) {
  const Libraries::Function* found = reading.libraries.find_function(args[1]);
  if (found == nullptr) return Reply::error("ERR Function not found");
  const auto words = split_args(args, Reply::error("ERR Bad number of keys provided"));
  if (!words) return words.error();
  const std::string& source = reading.libraries.all().at(found->library->name())->source;
  return reading.guard.run(reading, found->function->name, source, [&] {
    return run_script(reading, execution, access, found->function->flags, *words,
                      [&](auto&&... how) { return found->library->run(*found->function, how...); });
  });
}

// Calls eval(), evalsha() or fcall() with the right to write.
Reply run_as_write(decltype(eval)& run, const Reading& reading, Execution* execution, Args args) {
  if (execution == nullptr || execution->script_observer == nullptr)
    return run(reading, execution, Access::kReadWrite, args);
  const std::uint32_t database = execution->database;
  execution->script_observer->script_begins();
  Reply reply = run(reading, execution, Access::kReadWrite, args);
  if (reply != no_such_script()) execution->script_observer->script_ended(database, args);
  return reply;
}

// EVAL script numkeys [key …] [arg …]
Reply do_eval(const Reading& reading, Execution* execution, Args args) {
  return run_as_write(eval, reading, execution, args);
}

Reply do_eval_ro(const Reading& reading, Execution* execution, Args args) {
  return eval(reading, execution, Access::kReadOnly, args);
}
Reply do_evalsha(const Reading& reading, Execution* execution, Args args) {
  return run_as_write(evalsha, reading, execution, args);
}
Reply do_evalsha_ro(const Reading& reading, Execution* execution, Args args) {
  return evalsha(reading, execution, Access::kReadOnly, args);
}

// FCALL function numkeys [key …] [arg …]
Reply do_fcall(const Reading& reading, Execution* execution, Args args) {
  return run_as_write(fcall, reading, execution, args);
}

Reply do_fcall_ro(const Reading& reading, Execution* execution, Args args) {
  return fcall(reading, execution, Access::kReadOnly, args);
}

Reply do_script_load(Execution& execution, Args args) {
  const auto script = execution.scripts.compile(args[2], compiler_bytes_max(&execution));
  if (!script) return Reply::error(script.error());
  execution.journal.before_change_of_code();
  const std::uint64_t bytes_max =
      definition_bytes_max(execution, execution.scripts.memory_of_loaded());
  if (!execution.scripts.load(*script, args[2], bytes_max))
    return refuse_definition(execution, "scripts", "SCRIPT FLUSH");
  return Reply::bulk((*script)->hash());
}

// SCRIPT FLUSH [ASYNC | SYNC]
Reply do_script_flush(Execution& execution, Args args) {
  if (!are_flush_options(args.subspan(2))) {
    return Reply::error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  }
  execution.journal.before_change_of_code();
  execution.scripts.flush();
  if (execution.shards.is_sharded()) ++execution.shards.script_flushes;
  return Reply::ok();
}

Reply do_script_exists(const Reading& reading, Execution*, Args args) {
  Reply::Array found;
  for (const std::string_view hash : args.subspan(2)) {
    found.push_back(flag_reply(reading.scripts.find_source(hash) != nullptr));
  }
  return Reply::array(std::move(found));
}

Reply do_script_show(const Reading& reading, Execution*, Args args) {
  const std::string* source = reading.scripts.find_source(args[2]);
  return source == nullptr ? no_such_script() : Reply::bulk(*source);
}

Reply do_find_scripts(const Reading& reading, Execution*, Args args) {
  Reply::Array sources;
  for (const std::string_view hash : args.subspan(1)) {
    if (const std::string* source = reading.scripts.find_source(hash))
      sources.push_back(Reply::bulk(*source));
  }
  return Reply::array(std::move(sources));
}

constexpr Flags kRunsScript = kNoScript | flag::kRunsScript;

}  // namespace

// A function can be replaced by one that writes, before a read is answered. So FCALL is not a read,
// whatever the flags of the function are.
bool is_reading_script(const Call& call, const Scripts& scripts) {
  const Command* spec = call.row;
  const Args args = call.args;
  if (args.size() < 2) return false;
  if (spec->name == "evalsha_ro" || spec->name == "fcall_ro") return true;
  if (spec->name == "fcall") return false;
  const bool is_by_hash = spec->name == "evalsha";
  // Most scripts have no flags, and then the hash need not be computed.
  if (!is_by_hash && spec->is_write() && !args[1].starts_with("#!")) return false;
  const Scripts::Script script =
      scripts.find(is_by_hash ? args[1] : script::Sha1Hex(args[1]).view());
  if (script == nullptr) return false;
  return !spec->is_write() || (script->flags() && script->flags()->test(script::kNoWrites));
}

bool has_no_writes_flag(const Call& call, const Scripts& scripts, const Libraries& libraries) {
  if (call.once || !call.has(flag::kRunsScript)) return false;
  const Command* spec = call.row;
  const Args args = call.args;
  if (spec->name.starts_with("fcall")) {
    const Libraries::Function* found = libraries.find_function(args[1]);
    return found != nullptr && found->function->flags.test(script::kNoWrites);
  }
  const bool is_by_hash = spec->name.starts_with("evalsha");
  const Scripts::Script script =
      is_by_hash ? scripts.find(args[1]) : scripts.compile(args[1], SIZE_MAX).value_or(nullptr);
  return script != nullptr && script->flags() && script->flags()->test(script::kNoWrites);
}

// clang-format off
constexpr Command kScriptCommands[] = {
    {.name = "eval", .arity = -3, .flags = kRunsScript | flag::kWrite,
     .keys = counted_keys(Use::kReadUpdate, 2), .run = do_eval, .categories = kOnlyScripting,
     .since = "2.6.0", .syntax = "script numkeys [key ...] [arg ...]",
     .summary = "Runs Lua code as one atomic step on every replica."},
    {.name = "eval_ro", .arity = -3, .flags = kRunsScript, .keys = counted_keys(Use::kRead, 2),
     .run = do_eval_ro, .categories = kOnlyScripting, .since = "7.0.0",
     .syntax = "script numkeys [key ...] [arg ...]",
     .summary = "Runs Lua code that may only read."},
    {.name = "evalsha", .arity = -3, .flags = kRunsScript | flag::kWrite,
     .keys = counted_keys(Use::kReadUpdate, 2), .run = do_evalsha, .categories = kOnlyScripting,
     .since = "2.6.0", .syntax = "sha1 numkeys [key ...] [arg ...]",
     .summary = "Like EVAL, with the hash of a known script."},
    {.name = "evalsha_ro", .arity = -3, .flags = kRunsScript, .keys = counted_keys(Use::kRead, 2),
     .run = do_evalsha_ro, .categories = kOnlyScripting, .since = "7.0.0",
     .syntax = "sha1 numkeys [key ...] [arg ...]",
     .summary = "Like EVAL_RO, with the hash of a known script."},
    {.name = "fcall", .arity = -3, .flags = kRunsScript | flag::kWrite,
     .keys = counted_keys(Use::kReadUpdate, 2), .run = do_fcall, .categories = kOnlyScripting,
     .since = "7.0.0", .syntax = "function numkeys [key ...] [arg ...]",
     .summary = "Runs a function of a loaded library as one atomic step."},
    {.name = "fcall_ro", .arity = -3, .flags = kRunsScript, .keys = counted_keys(Use::kRead, 2),
     .run = do_fcall_ro, .categories = kOnlyScripting, .since = "7.0.0",
     .syntax = "function numkeys [key ...] [arg ...]",
     .summary = "Runs a function that has the flag no-writes."},
    {.name = "script|exists", .arity = -3, .flags = kNoScript, .run = do_script_exists,
     .categories = kOnlyScripting, .since = "2.6.0", .syntax = "sha1 [sha1 ...]",
     .summary = "Tells for each hash whether its script is known."},
    {.name = "script|flush", .arity = -2, .flags = kNoScript | flag::kOnlyCaches,
     .audit = audit::kFunctions,
     .reach = Reach::kCatalog,
     .run = do_script_flush, .categories = kOnlyScripting, .since = "2.6.0",
     .syntax = "[ASYNC | SYNC]", .summary = "Makes all nodes forget their scripts."},
    {.name = "script|load", .arity = 3, .flags = kNoScript | flag::kOnlyCaches,
     .reach = Reach::kScripts,
     .run = do_script_load, .categories = kOnlyScripting, .since = "2.6.0", .syntax = "script",
     .summary = "Stores a script on all nodes, and replies with its hash."},
    {.name = "script|show", .arity = 3, .flags = kNoScript, .run = do_script_show,
     .categories = kOnlyScripting, .since = "8.0.0", .syntax = "sha1",
     .summary = "Shows the source of the script with this hash."},
    {.name = kFindScripts, .arity = -2, .flags = kNoScript | flag::kOfThisNode,
     .reach = Reach::kAllKeys, .run = do_find_scripts, .feature = feature::kScriptsOfStore},
};
// clang-format on
extern constexpr Rows kScriptRows{group::kScripting, feature::kScripts, kScriptCommands};

}  // namespace holdfast::kv
