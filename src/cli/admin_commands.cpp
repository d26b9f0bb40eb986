// The flags and the help of the commands that show or change the nodes, and of `watch`.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <cerrno>
#include <fstream>
#include <memory>
#include <system_error>

#include "base/version.hpp"
#include "cli/cli.hpp"
#include "cli/commands.hpp"
#include "cli/endpoints.hpp"
#include "cli/settings/arguments.hpp"
#include "cli/settings/settings.hpp"
#include "frontend/core/settings.hpp"
#include "server/monitoring/documents.hpp"
#include "tools/admin/admin.hpp"
#include "tools/admin/shard_choice.hpp"
#include "tools/watch/watch.hpp"

namespace holdfast::cli {

namespace {

using tools::Cluster;
using tools::Environment;
using OfSeveral = tools::ShardChoice::OfSeveral;

std::shared_ptr<bool> add_switch(CLI::App& command, const std::string& name,
                                 const std::string& help) {
  auto is_set = std::make_shared<bool>(false);
  command.add_flag(name, *is_set, help);
  return is_set;
}

using ShardsTool = std::function<int(Environment&, const std::vector<Cluster*>&, Duration)>;

// Adds the connection options and --shard to `command`, and makes the command run `tool` on the
// shards that --shard or `choice` selects.
void add_shards_tool(CLI::App& command, int& exit_code, const TimeoutOption& timeout_option,
                     tools::ShardChoice choice, ShardsTool tool) {
  const auto shard = std::make_shared<std::uint64_t>(0);
  as_shard(command.add_option("--shard", *shard,
                              "Act on this shard of the store, instead of the one\n"
                              "to which --endpoints leads"));
  add_cluster_tool(
      command, exit_code, timeout_option,
      [=, tool = std::move(tool)](Environment& environment, Cluster& entry, Duration timeout) {
        tools::ShardChoice chosen = choice;
        chosen.named = ShardId(*shard);
        return tools::run_on_shards(environment, entry, chosen, timeout,
                                    [&](const std::vector<Cluster*>& shards, Duration left) {
                                      return tool(environment, shards, left);
                                    });
      });
}

// Like add_shards_tool(), for a tool that acts on one shard.
void add_members_tool(CLI::App& command, int& exit_code, const TimeoutOption& timeout_option,
                      OfSeveral of_several, ClusterTool tool) {
  add_shards_tool(
      command, exit_code, timeout_option, {.of_several = of_several},
      [tool = std::move(tool)](Environment& environment, const auto& shards, Duration timeout) {
        return tool(environment, *shards.front(), timeout);
      });
}

void add_watch_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("watch",
                                         "Print the keys that begin with a prefix, and then\n"
                                         "each of their changes, until Ctrl-C");
  command->footer(
      "Prints a line `state KEY VALUE` for each key, then `ready`, and then a line\n"
      "`EVENT KEY [VALUE]` for each change. After a line `reset`, forget all keys: the\n"
      "state follows again. It goes on when nodes fail.\n"
      "\n"
      "Without --feed, it creates a feed `holdfast:watch:…`, and drops it at its end.\n"
      "If it is killed, the cluster drops that feed after a minute.");
  const auto options = std::make_shared<tools::WatchOptions>();
  command->add_option("PREFIX", options->prefix, "Any text, not a pattern; '' for all keys")
      ->required();
  command->add_option("--database", options->database, "Number of the database")
      ->type_name("N")
      ->capture_default_str();
  command
      ->add_option("--feed", options->feed,
                   "Read this feed (FEED CREATE), which needs no right\nto write")
      ->type_name("KEY");
  command->add_flag("--json", options->json, "Print each line as a JSON object");
  add_cluster_tool(
      *command, exit_code,
      {30, "Give up if no node serves within this time after\nthe start: seconds, or with a unit"},
      [options](Environment& environment, Cluster& cluster, Duration timeout) {
        cluster.accept_shards(false);
        return tools::watch_prefix(environment, cluster, *options, timeout);
      },
      tools::Signals::kInterrupt);
}

// Replaces each "prefix=VALUE" in a report with "prefix=...". A warning about differing cache
// settings quotes key prefixes, and the report should not reveal key names.
void hide_cache_prefixes(std::string& text) {
  constexpr std::string_view kBefore = "prefix=";
  for (auto at = text.find(kBefore); at != std::string::npos; at = text.find(kBefore, at)) {
    at += kBefore.size();
    text.replace(at, text.find_first_of(" \n", at) - at, "...");
  }
}

void save_report(Environment& environment, const Endpoints& endpoints,
                 const tools::Diagnosis& diagnosis, const std::string& path) {
  std::string text =
      fmt::format("# Report of holdfast {} ({}) at Unix time {}\n\n{}\n## As JSON\n\n{}{}",
                  version_number(), commit(), environment.unix_ms() / 1000, diagnosis.text(),
                  server::status_json(diagnosis.view, diagnosis.verdict),
                  tools::describe_members(environment, endpoints, diagnosis.view));
  for (const auto& [there, view] : diagnosis.other_shards)
    text += tools::describe_members(environment, there, view);
  hide_cache_prefixes(text);
  if (path == "-") return environment.print(text);
  if (!(std::ofstream(path) << text << std::flush))
    throw tools::Failure("can't write " + path + ": " + std::generic_category().message(errno));
  environment.notice("the report is in " + path + ". It has addresses and paths, but no logs");
}

void add_doctor_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("doctor",
                                         "Ask every member, and say what is wrong and what to\n"
                                         "do. One node in --endpoints is enough.\n"
                                         "Exit code 1: clients are affected, a voter is\n"
                                         "missing, or no node answers\n"
                                         "Exit code 3: there are only warnings");
  const auto endpoints = add_endpoints(*command);
  const auto is_json = add_switch(*command, "--json", "One JSON object, for programs");
  struct Options {
    Settings settings;
    std::string sentinel_password = {};
    std::string report = {};
  };
  const auto options = std::make_shared<Options>(Options{Settings(*command)});
  options->settings.add_secret("sentinel-password", SecretKind::kPassword, "",
                               "File with the password of the sentinel ports",
                               options->sentinel_password);
  as_path(command->add_option("--report", options->report,
                              "Also save the members' settings and statistics for\n"
                              "a bug report, without keys, values or secrets"))
      ->type_name("FILE");
  set_tool(*command, exit_code, [endpoints, is_json, options](Environment& environment) {
    read_and_warn(options->settings);
    const tools::Diagnosis diagnosis =
        tools::diagnose(environment, *endpoints, options->sentinel_password);
    environment.print(*is_json ? server::status_json(diagnosis.view, diagnosis.verdict)
                               : diagnosis.text());
    if (!options->report.empty()) save_report(environment, *endpoints, diagnosis, options->report);
    return diagnosis.exit_code();
  });
}

void add_status_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("status",
                                         "Show the role, term and log indexes of each node\n"
                                         "in --endpoints, and the verdict on all shards.\n"
                                         "Exit code 1: a node does not answer, none knows a\n"
                                         "leader, or the store does not serve all keys");
  const auto endpoints = add_endpoints(*command);
  const auto json = add_switch(*command, "--json", "One JSON array, for programs");
  const auto digest = add_switch(*command, "--digest",
                                 "Also show a digest of the data. Nodes that have\n"
                                 "applied the same log entries have equal digests.\n"
                                 "This takes time: a node has to read all data that\n"
                                 "changed since its last digest");
  set_tool(*command, exit_code, [endpoints, json, digest](Environment& environment) {
    return tools::show_status(environment, *endpoints, *json, *digest);
  });
}

void add_transfer_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("transfer",
                                         "Make another node the leader: the given one, or\n"
                                         "the most up-to-date follower. Requests wait for a\n"
                                         "moment, but do not fail");
  const auto target = std::make_shared<std::uint64_t>(0);
  as_number(command->add_option("ID", *target, "The node that is to become the leader"), 1,
            frontend::kNodeIdMax)
      ->type_name("");
  add_members_tool(*command, exit_code, {30}, OfSeveral::kRefuse,
                   [target](Environment& environment, Cluster& cluster, Duration timeout) {
                     return tools::transfer_leadership(environment, cluster, *target, timeout);
                   });
}

void add_wait_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("wait",
                                         "Wait until the cluster can lose a node: more than a\n"
                                         "majority is up and has applied the log. This holds\n"
                                         "for each shard in --endpoints.\n"
                                         "Exit code 1: that was not so before --timeout");
  const auto for_all = add_switch(*command, "--all", "Wait until every member is ready");
  add_shards_tool(*command, exit_code, {600}, {.of_several = OfSeveral::kEach},
                  [for_all](Environment& environment, const auto& shards, Duration timeout) {
                    return tools::wait_for_members(environment, shards, *for_all, timeout);
                  });
}

void add_snapshot_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("snapshot",
                                         "Make each node in --endpoints write a snapshot of\n"
                                         "its data now, so that it can drop old log entries");
  add_shards_tool(*command, exit_code, {600, "Time to wait for each node: seconds, or with a unit"},
                  {.of_several = OfSeveral::kEach, .prefers_endpoints = true},
                  tools::make_snapshots);
}

// The default timeout of a membership change. It is long, because a new node must receive all data
// before it becomes a voter.
constexpr double kChangeTimeoutSeconds = 600;

constexpr auto kExamples = R"(
Examples:
  holdfast member list --endpoints 10.0.0.1:6379
  holdfast member add 4 10.0.0.4:16379         # after `holdfast server --join …`
  holdfast member replace 3 4 10.0.0.4:16379   # node 4 takes the place of node 3
  holdfast member remove 3
  holdfast member remove 3 --shard 2           # in a store with shards
  holdfast member move 2 10.0.1.2:16379

Exit codes:
  0  done
  1  failed; nothing was changed
  2  wrong command line
  4  not finished within --timeout, but it may still be carried out
)";

using Change = tools::MemberChange;

constexpr double kListTimeoutSeconds = 10;

void add_node(CLI::App& command, const std::string& name, std::uint64_t& node,
              const std::string& help) {
  as_number(command.add_option(name, node, help), 1, frontend::kNodeIdMax)
      ->required()
      ->type_name("");
}

void add_address(CLI::App& command, std::string& address) {
  const auto check = [](const std::string& text) {
    const auto parsed = Address::parse(text);
    return parsed && parsed->port != 0 ? "" : "'" + text + "' is not HOST:PORT";
  };
  command
      .add_option("ADDRESS", address,
                  "HOST:PORT at which the other nodes reach this node:\nits --peer-listen or "
                  "--advertise-peer")
      ->required()
      ->check(check)
      ->type_name("");
}

// Adds a subcommand of `holdfast member`. `add_arguments` binds its arguments to a Change.
void add_change(CLI::App& parent, int& exit_code, const std::string& name, Change::Kind kind,
                const std::string& help, void (*add_arguments)(CLI::App&, Change&)) {
  CLI::App* command = parent.add_subcommand(name, help);
  const auto change = std::make_shared<Change>(Change{.kind = kind});
  add_arguments(*command, *change);
  add_members_tool(*command, exit_code, {kChangeTimeoutSeconds}, OfSeveral::kRefuse,
                   [change](Environment& environment, Cluster& cluster, Duration timeout) {
                     return tools::change_members(environment, cluster, *change, timeout);
                   });
}

void add_changes(CLI::App& parent, int& exit_code) {
  add_change(
      parent, exit_code, "add", Change::Kind::kAdd,
      "Make a node that was started with --join a voter,\nand wait until it has caught up",
      [](CLI::App& command, Change& change) {
        add_node(command, "ID", change.node, "The new node's --id");
        add_address(command, change.address);
        command.add_flag_callback(
            "--learner", [&change] { change.kind = Change::Kind::kAddLearner; },
            "Make it a learner instead, which gets all data and\nserves clients, but has no vote");
      });
  add_change(parent, exit_code, "remove", Change::Kind::kRemove,
             "Remove a node, whether it is up or down. If it is\nup, it shuts down",
             [](CLI::App& command, Change& change) {
               add_node(command, "ID", change.node, "The node to remove");
             });
  add_change(parent, exit_code, "promote", Change::Kind::kPromote,
             "Give a learner a vote when it has caught up", [](CLI::App& command, Change& change) {
               add_node(command, "ID", change.node, "The learner to promote");
             });
  add_change(parent, exit_code, "replace", Change::Kind::kReplace,
             "Replace a node, whether it is up or down, with a\n"
             "new one that was started with --join and\n"
             "--join-as learner",
             [](CLI::App& command, Change& change) {
               add_node(command, "OLD", change.replaced, "The node to replace");
               add_node(command, "NEW", change.node, "The new node's --id");
               add_address(command, change.address);
             });
  add_change(parent, exit_code, "move", Change::Kind::kMove,
             "Change the address at which the other nodes reach\na member",
             [](CLI::App& command, Change& change) {
               add_node(command, "ID", change.node, "The node that moved");
               add_address(command, change.address);
             });
}

void add_member_list(CLI::App& parent, int& exit_code) {
  CLI::App* command = parent.add_subcommand("list",
                                            "Show the members as the leader sees them.\n"
                                            "Exit code 1: there is no leader, so the list comes\n"
                                            "from another node and may be outdated");
  const auto json = add_switch(*command, "--json", "One JSON array, for programs");
  add_members_tool(*command, exit_code, {kListTimeoutSeconds}, OfSeveral::kFirst,
                   [json](Environment& environment, Cluster& cluster, Duration timeout) {
                     return tools::list_members(environment, cluster, *json, timeout);
                   });
}

void add_member_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("member", "Show or change the members of the cluster");
  command->require_subcommand(1);
  command->footer(kExamples);
  add_member_list(*command, exit_code);
  add_changes(*command, exit_code);
  CLI::App* accept = command->add_subcommand("accept-loss",
                                             "Let a cluster that waits because a disk was put\n"
                                             "back go on, without the writes that the missing\n"
                                             "nodes may have");
  add_members_tool(*accept, exit_code, {30}, OfSeveral::kRefuse, tools::accept_loss);
}

}  // namespace

void add_admin_commands(CLI::App& app, int& exit_code) {
  add_watch_command(app, exit_code);
  add_doctor_command(app, exit_code);
  add_status_command(app, exit_code);
  add_member_command(app, exit_code);
  add_transfer_command(app, exit_code);
  add_wait_command(app, exit_code);
  add_snapshot_command(app, exit_code);
}

}  // namespace holdfast::cli
