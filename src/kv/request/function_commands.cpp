#include <algorithm>
#include <utility>

#include "kv/commands/rows.hpp"
#include "kv/core/glob.hpp"
#include "kv/core/text.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/request/script_calls.hpp"
#include "kv/request/state_limits.hpp"
#include "kv/state/script_guard.hpp"
#include "resp/errors.hpp"

// FUNCTION; see docs/scripts.md.

namespace holdfast::kv {
namespace {

using Policy = Libraries::Policy;

// A cluster client sends each change to all shards, and the home shard executes them all.
bool is_loaded_already(const Execution& execution, std::string_view source) {
  return execution.slots != nullptr && execution.libraries.find_source(source) != nullptr;
}

// While a library is loaded, its source can only write to the log.
std::expected<Libraries::Loaded, std::string> load_library(Execution& execution,
                                                           std::string_view source) {
  if (!execution.guard.may_load(execution, source))
    return std::unexpected(
        "ERR Error registering functions: this library is throttled, because it was stopped again "
        "and again; see " +
        std::string(kGuardSetting));
  ScriptCalls calls(reading_of(execution, {}), &execution, {.may_write = false});
  auto library = execution.libraries.load(source, calls, compiler_bytes_max(&execution));
  if (!has(execution.rules, feature::kRealScriptCost)) return library;
  if (!library && library.error().contains("The script was stopped"))
    execution.guard.note_stopped_load(execution, source);
  // A load that has failed does not tell its steps, so it counts as a long one.
  const std::uint64_t work =
      library ? static_cast<std::uint64_t>((*library)->code.load_steps()) : kWorkMax / 4;
  execution.note_work(work);
  return library;
}

std::optional<Reply> refuse_libraries(Execution& execution,
                                      const std::vector<Libraries::Loaded>& added, Policy policy) {
  const Libraries& libraries = execution.libraries;
  if (libraries.memory_with(added, policy) <= definition_bytes_max(execution, libraries.memory()))
    return std::nullopt;
  return refuse_definition(execution, "functions", "FUNCTION DELETE");
}

Reply too_many_args(Args args) {
  return Reply::error(
      resp::ErrorCode::kUnknownSubcommand,
      {"or wrong number of arguments for '" + printable(args[1], 128) + "'. Try FUNCTION HELP."});
}

Reply describe(const script::Function& function) {
  std::vector<Reply> flags;
  for (std::size_t i = 0; i < script::kFlagNames.size(); ++i) {
    if (function.flags.test(i)) flags.push_back(Reply::status(std::string(script::kFlagNames[i])));
  }
  return Reply::map({Reply::bulk("name"), Reply::bulk(function.name), Reply::bulk("description"),
                     function.description ? Reply::bulk(*function.description) : Reply::null(),
                     Reply::bulk("flags"), Reply::set(std::move(flags))});
}

Reply describe(const Libraries::Library& library, bool with_code) {
  Reply::Array functions;
  for (const script::Function& function : library.code.functions()) {
    functions.push_back(describe(function));
  }
  std::vector<Reply> items{Reply::bulk("library_name"), Reply::bulk(library.code.name()),
                           Reply::bulk("engine"),       Reply::bulk("LUA"),
                           Reply::bulk("functions"),    Reply::array(std::move(functions))};
  if (with_code) {
    items.push_back(Reply::bulk("library_code"));
    items.push_back(Reply::bulk(library.source));
  }
  return Reply::map(std::move(items));
}

// FUNCTION LOAD [REPLACE] source
Reply do_function_load(Execution& execution, Args args) {
  const Args options = args.subspan(2, args.size() - 3);
  for (const std::string_view option : options) {
    if (same_word(option, "replace")) continue;
    return Reply::error("ERR Unknown option given: " +
                        std::string(option.substr(0, option.find('\0'))));
  }
  const auto library = load_library(execution, args.back());
  if (!library) return Reply::error(library.error());
  const bool replaces = !options.empty() || is_loaded_already(execution, args.back());
  const Policy policy = replaces ? Policy::kReplace : Policy::kAppend;
  if (auto refusal = refuse_libraries(execution, {*library}, policy)) return std::move(*refusal);
  execution.journal.before_change_of_code();
  const auto added = execution.libraries.add({*library}, policy);
  return added ? Reply::bulk((*library)->code.name()) : Reply::error(added.error());
}

Reply do_function_delete(Execution& execution, Args args) {
  execution.journal.before_change_of_code();
  const bool is_gone = execution.libraries.remove(args[2]) || execution.slots != nullptr;
  return is_gone ? Reply::ok() : Reply::error("ERR Library not found");
}

Reply do_function_flush(Execution& execution, Args args) {
  if (args.size() > 3) return too_many_args(args);
  if (!are_flush_options(args.subspan(2))) {
    return Reply::error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  }
  execution.journal.before_change_of_code();
  execution.libraries.flush();
  return Reply::ok();
}

Reply do_function_dump(const Reading& reading, Execution*, Args) {
  std::vector<std::string_view> sources;
  for (const auto& [name, library] : reading.libraries.all()) sources.push_back(library->source);
  return Reply::bulk(dump_libraries(sources));
}

// FUNCTION RESTORE payload [FLUSH | APPEND | REPLACE]
Reply do_function_restore(Execution& execution, Args args) {
  if (args.size() > 4) return too_many_args(args);
  const std::string_view policy = args.size() == 4 ? args[3] : "append";
  const bool replaces = same_word(policy, "replace");
  const bool flushes = same_word(policy, "flush");
  if (!replaces && !flushes && !same_word(policy, "append")) {
    return Reply::error(
        "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  }
  const auto sources = load_libraries(args[2], execution.value_bytes_max);
  if (!sources && sources.error() == DumpError::kFooter) {
    return Reply::error("ERR DUMP payload version or checksum are wrong");
  }
  if (!sources) return Reply::error("ERR failed loading the given functions payload");
  const Policy how = flushes ? Policy::kFlush : replaces ? Policy::kReplace : Policy::kAppend;
  std::vector<Libraries::Loaded> libraries;
  for (const std::string& source : *sources) {
    if (!flushes && is_loaded_already(execution, source)) continue;
    const auto library = load_library(execution, source);
    if (!library) return Reply::error(library.error());
    // Each library has an interpreter of its own, however short its source is.
    constexpr std::uint64_t kLibraryWork = kWorkMax / 1024;
    const std::uint64_t work =
        std::max<std::uint64_t>(kLibraryWork, (*library)->code.memory_bytes());
    if (execution.noted_work + work > kWorkMax)
      return Reply::error("ERR the payload has too many libraries");
    execution.note_work(work);
    libraries.push_back(*library);
    if (auto refusal = refuse_libraries(execution, libraries, how)) return std::move(*refusal);
  }
  execution.journal.before_change_of_code();
  const auto added = execution.libraries.add(libraries, how);
  return added ? Reply::ok() : Reply::error(added.error());
}

// FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE]
Reply do_function_list(const Reading& reading, Execution*, Args args) {
  bool with_code = false;
  std::optional<Glob> pattern;
  for (OptionReader in(args.subspan(2)); in.has_more();) {
    if (!pattern && in.take("libraryname")) {
      if (!in.has_more()) return Reply::error("ERR library name argument was not given");
      pattern = Glob::parse(in.word(), Case::kIgnored);
      if (!pattern) return Reply::array({});  // longer than any name can be
    } else if (with_code || !in.set("withcode", with_code)) {
      return Reply::error("ERR Unknown argument " + printable(in.word(), 128));
    }
  }
  Reply::Array found;
  for (const auto& [name, library] : reading.libraries.all()) {
    if (!pattern || pattern->matches(name)) found.push_back(describe(*library, with_code));
  }
  return Reply::array(std::move(found));
}

// No script runs while a node answers.
Reply do_function_stats(const Reading& reading, Execution*, Args) {
  const Reply counts =
      Reply::map({Reply::bulk("libraries_count"), size_reply(reading.libraries.all().size()),
                  Reply::bulk("functions_count"), size_reply(reading.libraries.function_count())});
  return Reply::map({Reply::bulk("running_script"), Reply::null(), Reply::bulk("engines"),
                     Reply::map({Reply::bulk("LUA"), counts})});
}

}  // namespace

// clang-format off
constexpr Command kFunctionCommands[] = {
    {.name = "function|delete", .arity = 3, .flags = kNoScript, .audit = audit::kFunctions,
     .reach = Reach::kCatalog, .run = do_function_delete,
     .since = "7.0.0", .syntax = "library-name", .summary = "Unloads one library on all nodes."},
    {.name = "function|dump", .arity = 2, .flags = kNoScript, .run = do_function_dump,
     .categories = kOnlyScripting, .since = "7.0.0",
     .summary = "Packs every library, for FUNCTION RESTORE."},
    {.name = "function|flush", .arity = -2, .flags = kNoScript, .audit = audit::kFunctions,
     .reach = Reach::kCatalog, .run = do_function_flush,
     .since = "7.0.0", .syntax = "[ASYNC | SYNC]",
     .summary = "Unloads every library on all nodes."},
    {.name = "function|list", .arity = -2, .flags = kNoScript, .run = do_function_list,
     .categories = kOnlyScripting, .since = "7.0.0",
     .syntax = "[LIBRARYNAME library-name-pattern] [WITHCODE]",
     .summary = "Describes the loaded libraries and their functions."},
    {.name = "function|load", .arity = -3, .flags = kGrows | kNoScript,
     .audit = audit::kFunctions.without_arguments(),
     .reach = Reach::kCatalog, .run = do_function_load,
     .since = "7.0.0", .syntax = "[REPLACE] function-code",
     .summary = "Compiles a Lua library, and stores it on all nodes."},
    {.name = "function|restore", .arity = -3, .flags = kGrows | kNoScript,
     .audit = audit::kFunctions.without_arguments(),
     .reach = Reach::kCatalog,
     .run = do_function_restore, .since = "7.0.0",
     .syntax = "serialized-value [FLUSH | APPEND | REPLACE]",
     .summary = "Loads the libraries that FUNCTION DUMP has packed."},
    {.name = "function|stats", .arity = 2, .flags = kNoScript, .run = do_function_stats,
     .categories = kOnlyScripting, .since = "7.0.0",
     .summary = "Counts the loaded libraries and functions."},
};
// clang-format on
extern constexpr Rows kFunctionRows{group::kScripting, feature::kScripts, kFunctionCommands};

}  // namespace holdfast::kv
