#include "cli/commands.hpp"

#include <fmt/format.h>

#include <CLI/App.hpp>
#include <algorithm>
#include <future>
#include <iostream>
#include <memory>
#include <ranges>
#include <sstream>
#include <thread>

#include "cli/endpoints.hpp"
#include "client/node_status.hpp"
#include "health/checks.hpp"
#include "health/text.hpp"
#include "server/monitoring/documents.hpp"

namespace holdfast::cli {

namespace {

using health::Problem;
using Testimony = std::expected<health::View, std::string>;

constexpr int kHasOnlyWarnings = 3;

Testimony ask_for_view(const Address& address, const client::Access& access) {
  const auto reply = client::ask_node(address, access, {"RAFT", "HEALTH", "RAW"});
  if (!reply && reply.error().contains("unknown subcommand")) {
    return std::unexpected("it runs an earlier version, which only `holdfast status` can ask");
  }
  if (!reply) return std::unexpected(reply.error());
  const auto* bytes = std::get_if<resp::Value::Bulk>(&reply->value);
  auto view = bytes == nullptr ? std::nullopt : health::decode_view(bytes->bytes);
  if (!view) return std::unexpected("its reply to RAFT HEALTH is malformed");
  return std::move(*view);
}

// One round of questions: to the endpoints, and then to the other members that those know.
class Round {
 public:
  explicit Round(const Endpoints& endpoints) : endpoints_(endpoints) {
    ask(endpoints.addresses);
    if (views_.empty()) return;
    std::vector<Address> others;
    for (const health::Member& member : health::merge(views_).members) {
      const auto address = Address::parse(member.address);
      if (address && !has_answered(member.id) && !failures_.contains(member.address)) {
        others.push_back(*address);
      }
    }
    ask(others);
    view_ = health::merge(views_);
  }

  // Has no members if no node has answered.
  const health::View& view() const { return view_; }
  bool has_answered(NodeId id) const {
    return std::ranges::any_of(
        views_, [&](const health::View& view) { return view.observer == id && !is_foreign(view); });
  }
  // The members that were not asked successfully, but that the others hear.
  std::vector<health::Member> hearsay() const {
    std::vector<health::Member> members = view_.members;
    std::erase_if(members, [&](const auto& one) { return !one.is_up || has_answered(one.id); });
    return members;
  }
  std::string failure_at(const std::string& address) const {
    return failures_.contains(address) ? failures_.at(address) : "another node answers there";
  }

  std::vector<Problem> problems() const {
    std::vector<Problem> found;
    if (!views_.empty()) found = health::examine(view_);
    for (const Address& endpoint : endpoints_.addresses) {
      const std::string address = endpoint.to_string();
      const bool is_explained = std::ranges::any_of(
          view_.members, [&](const auto& one) { return one.address == address && !one.is_up; });
      if (!failures_.contains(address) || is_explained) continue;
      found.push_back(
          {.check = "no_answer",
           .severity = views_.empty() ? Problem::Severity::kCritical : Problem::Severity::kWarning,
           .node = {},
           .text = fmt::format("{} can't be asked: {}.", address, failure_at(address)),
           .advice = "Check that a node runs there, and the options --endpoints, "
                     "--user, --password and --tls. The user needs RAFT HEALTH."});
    }
    for (const health::View& view : views_) {
      if (!is_foreign(view)) continue;
      found.push_back({.check = "other_cluster",
                       .node = {},
                       .text = fmt::format("The node at {} belongs to another cluster.",
                                           view.find(view.observer)->address),
                       .advice = "Name the nodes of one cluster in --endpoints. If it should be a "
                                 "member, check its --cluster and its data folder."});
    }
    return found;
  }

 private:
  bool is_foreign(const health::View& view) const {
    return view.cluster != 0 && view_.cluster != 0 && view.cluster != view_.cluster;
  }

  // Asks all at once, so that frozen nodes cost one timeout together.
  void ask(const std::vector<Address>& addresses) {
    std::map<std::string, std::future<Testimony>> answers;
    for (const Address& address : addresses) {
      answers[address.to_string()] =
          std::async(std::launch::async, ask_for_view, address, endpoints_.access);
    }
    for (auto& [address, answer] : answers) {
      if (Testimony view = answer.get()) {
        views_.push_back(std::move(*view));
      } else {
        failures_[address] = view.error();
      }
    }
  }

  const Endpoints& endpoints_;
  std::vector<health::View> views_;
  std::map<std::string, std::string> failures_;  // by address
  health::View view_;
};

// Nodes that have only just started need a moment to elect a leader and to catch up. And while one
// round waits for a frozen node, the others notice that it is silent.
std::unique_ptr<Round> settled_round(const Endpoints& endpoints) {
  constexpr auto kTimeToSettle = std::chrono::seconds(5);
  const auto is_starting = [](const health::Member& member) {
    const health::Facts* facts = member.current();
    return facts != nullptr &&
           std::chrono::seconds(facts->uptime_seconds) < std::chrono::seconds(5) &&
           (!facts->raft.is_caught_up || facts->raft.rules < facts->raft.rules_known);
  };
  const auto end = std::chrono::steady_clock::now() + kTimeToSettle;
  for (bool is_first = true;; is_first = false) {
    auto round = std::make_unique<Round>(endpoints);
    const bool is_in_doubt = (is_first && !round->hearsay().empty()) ||
                             std::ranges::any_of(round->view().members, is_starting);
    if (!is_in_doubt || std::chrono::steady_clock::now() >= end) return round;
    std::this_thread::sleep_for(std::chrono::milliseconds(300));
  }
}

// Prints the text in lines of at most 100 columns, with a label before the first one.
void print_labelled(std::string_view label, const std::string& text) {
  constexpr std::size_t kLabelColumns = 9;
  constexpr std::size_t kColumns = 100;
  std::string line = fmt::format("{:<{}}", label, kLabelColumns);
  std::istringstream words(health::as_text(text));
  for (std::string word; words >> word; line += " " + word) {
    if (line.size() == kLabelColumns || line.size() + word.size() < kColumns) continue;
    std::cout << std::exchange(line, std::string(kLabelColumns, ' ')) << "\n";
  }
  std::cout << line << "\n";
}

void print_diagnosis(const Round& round, const std::vector<Problem>& problems) {
  const health::View& view = round.view();
  std::cout << (view.members.empty() ? "No node answers." : health::survival(view)) << "\n";
  for (const Problem& problem : problems) {
    std::cout << "\n";
    print_labelled(problem.severity_name(), problem.text);
    print_labelled("to do", problem.advice);
  }
  for (const health::Member& member : round.hearsay()) {
    std::cout << "\n";
    print_labelled("note",
                   fmt::format("Node {} can't be asked from here at {} ({}). The others hear "
                               "it, and have {}.",
                               member.id.value(), member.address, round.failure_at(member.address),
                               member.facts ? "told its state" : "no report of it"));
  }
  if (!problems.empty()) return;
  std::cout << "No problem was found in replication, disks, memory, clocks, certificates, ports, "
               "settings or builds.\n";
}

int diagnose(const Endpoints& endpoints, bool is_json) {
  const auto round = settled_round(endpoints);
  const std::vector<Problem> problems = round->problems();
  if (is_json) {
    std::cout << server::status_json(round->view(), problems);
  } else {
    print_diagnosis(*round, problems);
  }
  if (problems.empty()) return 0;
  return problems.front().severity == Problem::Severity::kCritical ? 1 : kHasOnlyWarnings;
}

}  // namespace

void add_doctor_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("doctor",
                                         "Ask every member, and say what is wrong and what to\n"
                                         "do. One node in --endpoints is enough.\n"
                                         "Exit code 1: clients are affected, a voter is\n"
                                         "missing, or no node answers\n"
                                         "Exit code 3: there are only warnings");
  const auto endpoints = add_endpoints(*command);
  const auto is_json = std::make_shared<bool>(false);
  command->add_flag("--json", *is_json, "One JSON object, for programs");
  command->callback(
      [endpoints, is_json, &exit_code] { exit_code = diagnose(*endpoints, *is_json); });
}

}  // namespace holdfast::cli
