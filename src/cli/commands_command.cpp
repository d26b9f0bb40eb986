#include "cli/commands.hpp"

#include <CLI/CLI.hpp>
#include <iostream>
#include <map>

#include "frontend/core/local_command.hpp"
#include "frontend/core/redis_commands.hpp"
#include "frontend/core/text.hpp"

namespace holdfast::cli {

namespace {

constexpr const char* kIntroduction =
    "# Commands\n"
    "\n"
    "`holdfast commands` generates this page from the tables that also dispatch requests, and\n"
    "`COMMAND DOCS` tells clients the same. The groups are those of the Redis documentation.\n"
    "\n"
    "The parentheses have the version of Redis, Valkey or Holdfast that introduced the command.\n"
    "One marked `w` may write, and goes through the log; one marked `r` is a linearizable read.\n"
    "The client's node answers all others by itself. See the [limits](limits.md).\n";

constexpr const char* kMissing =
    "\n"
    "## Missing commands\n"
    "\n"
    "These commands of Redis and Valkey are refused as unknown. The first time, the node logs a\n"
    "warning that names the client and the command.\n"
    "\n";

constexpr const char* kMissingOptions =
    "\n"
    "These options are missing too, and are refused:\n"
    "\n"
    "| command | options |\n"
    "|---|---|\n"
    "| `ACL SETUSER` | `db=…`, `resetdbs` |\n"
    "| `BGSAVE` | `CANCEL` |\n"
    "| `GEOSEARCH`, `GEOSEARCHSTORE` | `BYPOLYGON` |\n"
    "| `SHUTDOWN` | `ABORT`, `FAILOVER`, `SAFE` |\n"
    "| `XADD` | `IDMP`, `IDMPAUTO` |\n"
    "| `XREAD` | `MAXCOUNT`, `MAXSIZE` |\n"
    "| `XREADGROUP` | `CLAIM`, `MAXCOUNT`, `MAXSIZE` |\n";

std::string page_row(const kv::Command& spec) {
  const auto has = [&](kv::Flags flag) { return (spec.flags & flag) != 0; };
  const char* kind = has(kv::flag::kWrite) ? "w, " : has(kv::flag::kReadonly) ? "r, " : "";
  std::string call = frontend::shown_name(spec.name);
  if (!spec.syntax.empty()) call += " " + std::string(spec.syntax);
  return "- `" + call + "` (" + kind + std::string(spec.since) + "): " + std::string(spec.summary) +
         "\n";
}

std::string_view why_missing(std::string_view name) {
  const auto is_one_of = [&](std::initializer_list<std::string_view> beginnings) {
    return std::ranges::any_of(beginnings, [&](auto start) { return name.starts_with(start); });
  };
  if (name.contains('.') || is_one_of({"module", "v"})) {
    return "These belong to modules, of which Holdfast has [documents, Bloom "
           "filters](documents.md) "
           "and [search](search.md). Modules can't be loaded, because nothing makes sure that they "
           "do the same on all nodes.";
  }
  if (is_one_of({"cluster", "migrate", "restore-asking", "trimslots"})) {
    return "`holdfast shard` moves slots, `holdfast member` changes the nodes, and "
           "`DUMP` with `RESTORE` copies a key.";
  }
  if (is_one_of({"client|import", "failover", "psync", "repl", "slaveof", "sync"})) {
    return "Raft replicates the data. `holdfast transfer` changes the leader, and `holdfast "
           "import` brings data from Redis.";
  }
  if (is_one_of({"backup"})) return "[`holdfast backup`](backup.md) saves the data.";
  if (is_one_of({"ar", "blmovem", "himport", "increx", "lmovem", "sdiffcard", "sunioncard", "x"}))
    return "Only the newest versions of Redis have these.";
  return "These are tools for examining Redis or Valkey themselves. Holdfast has `SLOWLOG`, "
         "`LATENCY`, `MONITOR` and `INFO`.";
}

bool has_commands_with(std::string_view prefix) {
  return std::ranges::any_of(frontend::all_specs(), [&](const kv::Command* spec) {
    return spec->name.starts_with(prefix);
  });
}

// `TS.*` stands for all names that begin so, and a missing container for its subcommands.
std::string missing_commands() {
  std::map<std::string_view, std::string> by_reason;
  for (const std::string_view name : frontend::missing_redis_commands()) {
    const std::string_view container = name.substr(0, name.find('|'));
    if (container != name && frontend::find_spec(container) == nullptr) continue;
    auto dot = name.find('.');
    if (has_commands_with(name.substr(0, dot + 1))) dot = std::string_view::npos;
    const std::string shown = " `" + frontend::shown_name(name.substr(0, dot)) +
                              (dot == std::string_view::npos ? "`" : ".*`");
    std::string& names = by_reason[why_missing(name)];
    if (!names.ends_with(shown)) names += shown;
  }
  std::string table = "| commands | why they are missing |\n|---|---|\n";
  for (const auto& [reason, names] : by_reason)
    table += "|" + names + " | " + std::string(reason) + " |\n";
  return table;
}

}  // namespace

std::string commands_page() {
  std::map<std::string_view, std::string> groups;
  for (const kv::Command* spec : frontend::all_specs()) {
    const frontend::LocalCommand* local = frontend::find_local(spec->name);
    const bool is_container =
        local != nullptr && local->kind == frontend::LocalCommand::Kind::kContainer;
    // A container such as CLIENT needs a subcommand; only COMMAND can also be called alone.
    if (!is_container || local->run != nullptr) groups[spec->group->name] += page_row(*spec);
  }
  std::string page = kIntroduction;
  for (const auto& [name, rows] : groups) {
    page += "\n## " + std::string(name) + "\n\n" + rows;
  }
  page += kMissing + missing_commands() + kMissingOptions;
  return page;
}

void add_commands_command(CLI::App& app) {
  CLI::App* command = app.add_subcommand("commands",
                                         "Print the Redis commands that Holdfast supports,\n"
                                         "as a Markdown page");
  command->callback([] { std::cout << commands_page(); });
}

}  // namespace holdfast::cli
