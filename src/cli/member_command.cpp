#include "cli/commands.hpp"

#include <CLI/CLI.hpp>
#include <iostream>

#include "cli/endpoints.hpp"
#include "cli/settings/arguments.hpp"
#include "frontend/settings.hpp"
#include "tools/admin/admin.hpp"

namespace holdfast::cli {

namespace {

// Long enough for a new node to receive all data before it becomes a voter.
constexpr double kChangeTimeoutSeconds = 600;

constexpr auto kExamples = R"(
Examples:
  holdfast member list --endpoints 10.0.0.1:6379
  holdfast member add 4 10.0.0.4:16379         # after `holdfast server --join …`
  holdfast member replace 3 4 10.0.0.4:16379   # node 4 takes the place of node 3
  holdfast member remove 3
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

// Adds a command with the arguments that `add_arguments` adds, which fill in its Change.
void add_change(CLI::App& parent, int& exit_code, const std::string& name, Change::Kind kind,
                const std::string& help, void (*add_arguments)(CLI::App&, Change&)) {
  CLI::App* command = parent.add_subcommand(name, help);
  const auto change = std::make_shared<Change>(Change{.kind = kind});
  add_arguments(*command, *change);
  add_cluster_tool(
      *command, exit_code, {kChangeTimeoutSeconds},
      [change](tools::Environment& environment, tools::Cluster& cluster, Duration timeout) {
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
  const auto json = std::make_shared<bool>(false);
  command->add_flag("--json", *json, "One JSON array, for programs");
  add_cluster_tool(
      *command, exit_code, {kListTimeoutSeconds},
      [json](tools::Environment& environment, tools::Cluster& cluster, Duration timeout) {
        return tools::list_members(environment, cluster, *json, timeout);
      });
}

}  // namespace

void add_member_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("member", "Show or change the members of the cluster");
  command->require_subcommand(1);
  command->footer(kExamples);
  add_member_list(*command, exit_code);
  add_changes(*command, exit_code);
}

}  // namespace holdfast::cli
