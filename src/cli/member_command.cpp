#include "cli/commands.hpp"

#include <CLI/CLI.hpp>
#include <iostream>

#include "cli/catching_up.hpp"
#include "cli/cli.hpp"
#include "cli/leader_request.hpp"
#include "cli/settings/arguments.hpp"
#include "frontend/settings.hpp"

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

struct Change {
  std::uint64_t node = 0;
  std::uint64_t replaced = 0;  // the node that is replaced
  std::string address;
  bool is_learner = false;
  std::shared_ptr<LeaderRequest> request;
};

// Asks the leader for the change and waits until it is done. Meanwhile, prints how far the node has
// caught up.
int carry_out(const Change& change, std::vector<std::string> args, const std::string& done) {
  args.insert(args.begin(), "RAFT");
  client::LeaderCall call = change.request->call();
  CatchingUp catching_up(change.node, change.request->endpoints->access);
  const bool adds = args[1] == "ADD" || args[1] == "PROMOTE";
  call.set_wait_callback([&catching_up, adds](const Address* leader) {
    if (leader != nullptr && adds) catching_up.update(*leader);
    return true;
  });
  const auto reply = call.run(args);
  if (!reply) return failed(reply.error());
  std::cout << done << "\n";
  return 0;
}

std::string name(std::uint64_t node) {
  return "node " + std::to_string(node);
}

int add_member(const Change& change) {
  std::vector<std::string> args{"ADD", std::to_string(change.node), change.address};
  if (change.is_learner) args.emplace_back("LEARNER");
  return carry_out(
      change, args,
      name(change.node) + (change.is_learner ? " is now a learner" : " is now a voter"));
}

int replace_member(const Change& change) {
  return carry_out(change,
                   {"ADD", std::to_string(change.node), change.address, "REPLACES",
                    std::to_string(change.replaced)},
                   name(change.node) + " is now a voter and has replaced " + name(change.replaced));
}

int remove_member(const Change& change) {
  const auto leader = change.request->call().find_leader();
  const auto members = leader ? client::ask_members(*leader, change.request->endpoints->access)
                              : std::unexpected(std::string());
  const auto is_node = [&](const auto& member) { return member.number("id") == change.node; };
  if (members && std::ranges::none_of(*members, is_node)) {
    std::cerr << "holdfast: " << name(change.node) << " is not a member\n";
    return kFailed;
  }
  return carry_out(change, {"REMOVE", std::to_string(change.node)},
                   name(change.node) + " is no longer a member");
}

int promote_member(const Change& change) {
  return carry_out(change, {"PROMOTE", std::to_string(change.node)},
                   name(change.node) + " is now a voter");
}

int move_member(const Change& change) {
  return carry_out(change, {"MOVE", std::to_string(change.node), change.address},
                   name(change.node) + " is now at " + change.address);
}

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

class Subcommands {
 public:
  Subcommands(CLI::App& parent, int& exit_code) : parent_(parent), exit_code_(exit_code) {}

  // Returns the new command, to which the caller adds options, and the Change that these fill in.
  std::pair<CLI::App*, std::shared_ptr<Change>> add(const std::string& name,
                                                    const std::string& help,
                                                    int (*run)(const Change&)) {
    CLI::App* command = parent_.add_subcommand(name, help);
    auto change = std::make_shared<Change>();
    command->callback([change, run, &code = exit_code_] { code = run(*change); });
    return {command, change};
  }
  static void finish(CLI::App& command, Change& change) {
    change.request = add_leader_request(command, kChangeTimeoutSeconds);
  }

 private:
  CLI::App& parent_;
  int& exit_code_;
};

void add_changes(CLI::App& parent, int& exit_code) {
  Subcommands all(parent, exit_code);
  {
    const auto [command, change] = all.add("add",
                                           "Make a node that was started with --join a voter,\n"
                                           "and wait until it has caught up",
                                           add_member);
    add_node(*command, "ID", change->node, "The new node's --id");
    add_address(*command, change->address);
    command->add_flag(
        "--learner", change->is_learner,
        "Make it a learner instead, which gets all data and\nserves clients, but has no vote");
    Subcommands::finish(*command, *change);
  }
  {
    const auto [command, change] = all.add("remove",
                                           "Remove a node, whether it is up or down. If it is\n"
                                           "up, it shuts down",
                                           remove_member);
    add_node(*command, "ID", change->node, "The node to remove");
    Subcommands::finish(*command, *change);
  }
  {
    const auto [command, change] =
        all.add("promote", "Give a learner a vote when it has caught up", promote_member);
    add_node(*command, "ID", change->node, "The learner to promote");
    Subcommands::finish(*command, *change);
  }
  {
    const auto [command, change] = all.add("replace",
                                           "Replace a node, whether it is up or down, with a\n"
                                           "new one that was started with --join and\n"
                                           "--join-as learner",
                                           replace_member);
    add_node(*command, "OLD", change->replaced, "The node to replace");
    add_node(*command, "NEW", change->node, "The new node's --id");
    add_address(*command, change->address);
    Subcommands::finish(*command, *change);
  }
  {
    const auto [command, change] = all.add("move",
                                           "Change the address at which the other nodes reach\n"
                                           "a member",
                                           move_member);
    add_node(*command, "ID", change->node, "The node that moved");
    add_address(*command, change->address);
    Subcommands::finish(*command, *change);
  }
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
