#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "health/text.hpp"
#include "tools/admin/admin.hpp"

namespace holdfast::tools {

namespace {

using health::Problem;

struct NoView {
  std::string cause;
  bool refuses_login = false;
};
using Testimony = std::expected<health::View, NoView>;

constexpr int kHasOnlyWarnings = 3;

Testimony ask_for_view(Cluster& cluster, const Address& address) {
  try {
    Link link = cluster.open(address, false).link;
    const resp::Value reply = link.demand({"RAFT", "HEALTH", "RAW"}, std::chrono::seconds(2));
    auto view = health::decode_view(text_in(reply));
    if (!view) return std::unexpected(NoView{"its reply to RAFT HEALTH is malformed"});
    return std::move(*view);
  } catch (const Failure& failure) {
    if (failure.error().code == resp::ErrorCode::kUnknownSubcommand) {
      return std::unexpected(
          NoView{"it runs an earlier version, which only `holdfast status` can ask"});
    }
    return std::unexpected(NoView{failure.cause_at(address), failure.error().refuses_login()});
  }
}

// One round of questions: to the endpoints, and then to the other members that those know.
class Round {
 public:
  Round(Environment& environment, const Endpoints& endpoints)
      : endpoints_(endpoints), group_(endpoints.addresses) {
    ask(environment, group_.addresses());
    if (views_.empty()) return;
    const health::View first = health::merge(views_);
    group_.pin(first.cluster);
    std::vector<Address> others;
    for (const health::Member& member : first.members) {
      group_.learn_member(member.id.value(), member.address);
      const auto address = group_.address_of(member.id.value());
      if (address && !has_answered(member.id) && !group_.is_given(*address))
        others.push_back(*address);
    }
    ask(environment, others);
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
    return failures_.contains(address) ? failures_.at(address).cause : "another node answers there";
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
    // Nodes tell each other nothing about their passwords, so only a login shows a difference.
    for (const health::Member& member : hearsay()) {
      const auto failure = failures_.find(member.address);
      if (failure == failures_.end() || !failure->second.refuses_login) continue;
      found.push_back({.check = "settings",
                       .node = member.id,
                       .text = fmt::format("Node {} refuses the login that other nodes accept.",
                                           member.id.value()),
                       .advice = "Give all nodes the same password."});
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
  void ask(Environment& environment, const std::vector<Address>& addresses) {
    std::vector<Testimony> answers(addresses.size());
    std::vector<std::unique_ptr<Task>> tasks(addresses.size());
    for (std::size_t i = 0; i < addresses.size(); ++i) {
      tasks[i] = environment.spawn([&, i](Environment& own) {
        Cluster cluster(own, group_, endpoints_.access);
        answers[i] = ask_for_view(cluster, addresses[i]);
      });
    }
    for (std::size_t i = 0; i < addresses.size(); ++i) {
      tasks[i]->join();
      if (answers[i]) {
        views_.push_back(std::move(*answers[i]));
      } else {
        failures_[addresses[i].to_string()] = answers[i].error();
      }
    }
  }

  const Endpoints& endpoints_;
  client::Group group_;
  std::vector<health::View> views_;
  std::map<std::string, NoView> failures_;  // by address
  health::View view_;
};

// Nodes that have only just started need a moment to elect a leader and to catch up. And while one
// round waits for a frozen node, the others notice that it is silent.
std::unique_ptr<Round> settled_round(Environment& environment, const Endpoints& endpoints) {
  constexpr auto kTimeToSettle = std::chrono::seconds(5);
  const auto is_starting = [](const health::Member& member) {
    const health::Facts* facts = member.current();
    return facts != nullptr &&
           std::chrono::seconds(facts->uptime_seconds) < std::chrono::seconds(5) &&
           (!facts->raft.is_caught_up || facts->raft.awaits_upgrade());
  };
  const auto end = environment.now() + kTimeToSettle;
  for (bool is_first = true;; is_first = false) {
    auto round = std::make_unique<Round>(environment, endpoints);
    const bool is_in_doubt = (is_first && !round->hearsay().empty()) ||
                             std::ranges::any_of(round->view().members, is_starting);
    if (!is_in_doubt || environment.now() >= end) return round;
    environment.pause(std::chrono::milliseconds(300));
  }
}

// Returns the text in lines of at most 100 columns, with a label before the first one.
std::string labelled(std::string_view label, const std::string& text) {
  constexpr std::size_t kLabelColumns = 9;
  constexpr std::size_t kColumns = 100;
  std::string lines;
  std::string line = fmt::format("{:<{}}", label, kLabelColumns);
  std::istringstream words(health::as_text(text));
  for (std::string word; words >> word; line += " " + word) {
    if (line.size() == kLabelColumns || line.size() + word.size() < kColumns) continue;
    lines += std::exchange(line, std::string(kLabelColumns, ' ')) + "\n";
  }
  return lines + line + "\n";
}

}  // namespace

std::string Diagnosis::text() const {
  std::string all = (view.members.empty() ? "No node answers." : health::survival(view)) + "\n";
  for (const Problem& problem : problems) {
    all +=
        "\n" + labelled(problem.severity_name(), problem.text) + labelled("to do", problem.advice);
  }
  for (const std::string& note : notes) all += "\n" + labelled("note", note);
  if (!problems.empty()) return all;
  return all +
         "No problem was found in replication, disks, memory, clocks, certificates, ports, "
         "settings or builds.\n";
}

int Diagnosis::exit_code() const {
  if (problems.empty()) return 0;
  return problems.front().severity == Problem::Severity::kCritical ? 1 : kHasOnlyWarnings;
}

Diagnosis diagnose(Environment& environment, const Endpoints& endpoints) {
  const auto round = settled_round(environment, endpoints);
  Diagnosis diagnosis{round->view(), round->problems(), {}};
  for (const health::Member& member : round->hearsay()) {
    diagnosis.notes.push_back(
        fmt::format("Node {} can't be asked from here at {} ({}). The others hear it, and have {}.",
                    member.id.value(), member.address, round->failure_at(member.address),
                    member.facts ? "told its state" : "no report of it"));
  }
  for (const Problem& remark : health::drift_in(diagnosis.view, false)) {
    diagnosis.notes.push_back(remark.text + " " + remark.advice);
  }
  return diagnosis;
}

}  // namespace holdfast::tools
