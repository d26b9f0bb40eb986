#include "cli/commands.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/App.hpp>
#include <iostream>
#include <map>
#include <thread>

#include "cli/leader_request.hpp"
#include "client/node_status.hpp"

namespace holdfast::cli {

namespace {

constexpr double kWaitTimeoutSeconds = 600;
constexpr auto kWaitPause = std::chrono::milliseconds(100);
constexpr auto kWaitProgressPause = std::chrono::seconds(2);

// Finds out which members have caught up. It asks each member itself, so that it works with every
// version of the servers, and is never told about a process that has ended since.
class Readiness {
 public:
  struct Result {
    std::size_t voters = 0;
    std::size_t ready_voters = 0;
    std::vector<std::string> troubles;
  };

  explicit Readiness(const Endpoints& endpoints) : endpoints_(endpoints) {}

  std::expected<Result, std::string> examine() {
    answers_.clear();
    for (const Address& address : endpoints_.addresses) ask(address);
    const auto leader = find_leader();
    if (!leader) return std::unexpected(leader.error());
    const auto members = client::ask_members(leader->address, endpoints_.access);
    if (!members) return std::unexpected(members.error());
    if (leader->status.number("membership_settled") == 0) {
      return std::unexpected("the members are being changed");
    }
    // Under load, a follower is always a little behind. So it must only have what was committed at
    // the last look.
    const std::uint64_t committed = leader->status.number("commit_index");
    const std::uint64_t term = leader->status.number("term");
    const std::uint64_t wanted = term == term_ ? committed_ : UINT64_MAX;
    term_ = term;
    committed_ = committed;
    Result result;
    for (const client::NodeStatus& member : *members) {
      const bool votes = member.text("standing") == "voter";
      const std::string trouble = trouble_of(member, std::min(wanted, committed));
      result.voters += votes ? 1 : 0;
      result.ready_voters += votes && trouble.empty() ? 1 : 0;
      if (trouble.empty()) continue;
      result.troubles.push_back(fmt::format("node {} {}", member.number("id"), trouble));
    }
    return result;
  }

 private:
  struct Answer {
    Address address;
    client::NodeStatus status;
  };

  void ask(const Address& address) {
    auto status = client::ask_status(address, endpoints_.access);
    if (status) {
      const std::uint64_t id = status->number("id");
      answers_.insert_or_assign(id, Answer{address, std::move(*status)});
    } else {
      last_error_ = address.to_string() + ": " + status.error();
    }
  }

  // A new leader knows what is committed only after it has answered a read.
  std::expected<Answer, std::string> find_leader() {
    if (answers_.empty()) return std::unexpected(last_error_);
    for (const auto& [id, answer] : std::map(answers_)) {
      const std::uint64_t leader = answer.status.number("leader");
      const auto address = Address::parse(answer.status.text("leader_address"));
      if (!answers_.contains(leader) && address) ask(*address);
      const auto found = answers_.find(leader);
      if (found == answers_.end()) continue;
      const auto read = client::ask_node(found->second.address, endpoints_.access, {"DBSIZE"});
      if (!read && !read.error().contains("NOPERM")) continue;
      ask(Address(found->second.address));
      if (answers_.at(leader).status.leads()) return answers_.at(leader);
    }
    return std::unexpected("there is no leader that serves");
  }

  // Empty if the member is ready.
  std::string trouble_of(const client::NodeStatus& member, std::uint64_t wanted) {
    const std::uint64_t id = member.number("id");
    if (member.number("connected") == 0) return "is down, or the leader can't reach it";
    const auto address = Address::parse(member.text("client_address"));
    if (!answers_.contains(id) && address) ask(*address);
    if (!answers_.contains(id)) return "does not answer (" + last_error_ + ")";
    const client::NodeStatus& status = answers_.at(id).status;
    if (status.number("storage_stalled") != 0) return "has a full disk";
    if (status.number("leader") == 0 || status.number("term") != term_) {
      return "does not follow the leader yet";
    }
    const std::uint64_t applied = status.number("applied_index");
    if (applied >= wanted) return {};
    return fmt::format("has applied {} of {} log entries", applied, committed_);
  }

  const Endpoints& endpoints_;
  std::map<std::uint64_t, Answer> answers_;  // by node
  std::string last_error_;
  std::uint64_t term_ = 0;  // of the leader at the last look
  std::uint64_t committed_ = 0;
};

int wait_for_members(const LeaderRequest& request, bool for_all) {
  using Clock = std::chrono::steady_clock;
  const auto begin = Clock::now();
  const std::chrono::duration<double> timeout(request.timeout_seconds);
  Readiness readiness(*request.endpoints);
  for (auto progress_at = begin + kWaitProgressPause;; std::this_thread::sleep_for(kWaitPause)) {
    const auto found = readiness.examine();
    if (found && found->voters < 3 && !for_all) {
      std::cerr << "holdfast: a cluster needs three voters to lose one, and this one has "
                << found->voters << ". With --all, this command waits until all are ready\n";
      return 1;
    }
    if (found &&
        (for_all ? found->troubles.empty() : found->ready_voters > found->voters / 2 + 1)) {
      std::cout << fmt::format("{} of {} voters are ready{}\n", found->ready_voters, found->voters,
                               for_all ? "" : ": the cluster can lose one");
      return 0;
    }
    const std::string reason =
        found ? fmt::to_string(fmt::join(found->troubles, "; ")) : found.error();
    const bool is_refused =
        reason.contains("NOAUTH") || reason.contains("WRONGPASS") || reason.contains("NOPERM");
    if (is_refused || Clock::now() - begin >= timeout) {
      std::cerr << "holdfast: " << (is_refused ? "" : "not ready in time: ") << reason << "\n";
      return 1;
    }
    if (Clock::now() < progress_at) continue;
    progress_at = Clock::now() + kWaitProgressPause;
    std::cerr << "waiting: " << reason << "\n";
  }
}

}  // namespace

void add_wait_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("wait",
                                         "Wait until the cluster can lose a node: more than a\n"
                                         "majority is up and has applied the log.\n"
                                         "Exit code 1: that was not so before --timeout");
  const auto request = add_leader_request(*command, kWaitTimeoutSeconds);
  const auto for_all = std::make_shared<bool>(false);
  command->add_flag("--all", *for_all, "Wait until every member is ready");
  command->callback(
      [request, for_all, &exit_code] { exit_code = wait_for_members(*request, *for_all); });
}

}  // namespace holdfast::cli
