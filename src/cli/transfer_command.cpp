#include "cli/commands.hpp"

#include <CLI/CLI.hpp>
#include <iostream>
#include <thread>

#include "cli/leader_request.hpp"
#include "cli/settings/arguments.hpp"
#include "frontend/settings.hpp"

namespace holdfast::cli {

namespace {

using client::NodeStatus;

constexpr double kTransferTimeoutSeconds = 30;
constexpr auto kLeaderPoll = std::chrono::milliseconds(10);
// The old leader gives up a failed transfer after an election timeout, and then goes on leading or
// is replaced soon after.
constexpr auto kPatience = std::chrono::seconds(3);

// Returns the leader that the node at `address` knows, or zero.
std::uint64_t leader_known_at(const LeaderRequest& request, const Address& address) {
  const auto status = client::ask_status(address, request.endpoints->access);
  return status ? status->number("leader") : 0;
}

// Waits until the old leader, which serves clients at `address`, knows another leader. Returns the
// new leader's id, or zero if there is none after kPatience.
std::uint64_t wait_for_another(const LeaderRequest& request, const Address& address,
                               std::uint64_t old_leader) {
  const auto deadline = client::Clock::now() + kPatience;
  while (client::Clock::now() < deadline) {
    const std::uint64_t leader = leader_known_at(request, address);
    if (leader != 0 && leader != old_leader) return leader;
    std::this_thread::sleep_for(kLeaderPoll);
  }
  return 0;
}

int transfer(const LeaderRequest& request, std::uint64_t target) {
  client::LeaderCall call = request.call();
  const auto address = call.find_leader();
  if (!address) return failed(address.error());
  const std::uint64_t old_leader = leader_known_at(request, *address);
  if (target != 0 && target == old_leader) {
    std::cout << "node " << target << " leads already\n";
    return 0;
  }
  std::vector<std::string> args{"RAFT", "TRANSFER"};
  if (target != 0) args.push_back(std::to_string(target));
  const auto begun = call.run(args);
  if (!begun) return failed(begun.error());
  const std::uint64_t leader = wait_for_another(request, *address, old_leader);
  if (leader == 0 || (target != 0 && leader != target)) {
    std::cerr << "holdfast: leadership was not transferred as asked: node "
              << (leader == 0 ? old_leader : leader) << " leads\n";
    return 1;
  }
  std::cout << "node " << leader << " leads\n";
  return 0;
}

}  // namespace

void add_transfer_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("transfer",
                                         "Make another node the leader: the given one, or\n"
                                         "the most up-to-date follower. Requests wait for a\n"
                                         "moment, but do not fail");
  const auto target = std::make_shared<std::uint64_t>(0);
  as_number(command->add_option("ID", *target, "The node that is to become the leader"), 1,
            frontend::kNodeIdMax)
      ->type_name("");
  const auto request = add_leader_request(*command, kTransferTimeoutSeconds);
  command->callback([target, request, &exit_code] { exit_code = transfer(*request, *target); });
}

}  // namespace holdfast::cli
