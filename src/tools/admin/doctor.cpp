#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <sstream>

#include "health/busy.hpp"
#include "health/service_checks.hpp"
#include "health/store_checks.hpp"
#include "health/text.hpp"
#include "tools/admin/visit.hpp"

namespace holdfast::tools {

namespace {

using health::Problem;

constexpr int kHasOnlyWarnings = 3;

// One round of questions: to the endpoints, and then to the other members that those know. Then
// all members are visited.
class Round {
 public:
  Round(Environment& environment, const Endpoints& endpoints, const std::string& sentinel_password)
      : endpoints_(endpoints), group_(endpoints.addresses) {
    ask(environment, group_.addresses());
    if (views_.empty()) return;
    const health::View first = health::merge(views_);
    group_.pin(first.cluster);
    std::vector<Address> others;
    for (const health::Member& member : first.members) {
      const auto address = dialed_address(member.address, endpoints);
      if (!address || has_answered(member.id) || group_.is_given(*address)) continue;
      group_.learn_member(member.id.value(), address->to_string());
      others.push_back(*address);
    }
    ask(environment, others);
    view_ = health::merge(views_);
    // While a node is busy, the visits would only time out.
    const auto is_busy = [](const auto& failure) { return !failure.second.busy.empty(); };
    if (view_.cluster != 0 && std::ranges::none_of(failures_, is_busy))
      findings_ = visit_members(environment, group_, endpoints, view_, sentinel_password);
  }

  // Has no members if no node has answered.
  const health::View& view() const { return view_; }
  bool has_answered(NodeId id) const {
    return std::ranges::any_of(
        views_, [&](const health::View& view) { return view.observer == id && !is_foreign(view); });
  }
  bool has_only_silence() const {
    return views_.empty() &&
           std::ranges::any_of(failures_, [](const auto& one) { return one.second.is_silent; });
  }
  const Findings& findings() const { return findings_; }

  std::vector<Problem> problems() const {
    std::vector<Problem> found;
    if (!views_.empty()) found = health::examine(view_);
    for (const Address& endpoint : endpoints_.addresses) {
      const std::string address = endpoint.to_string();
      const bool is_explained = std::ranges::any_of(view_.members, [&](const auto& one) {
        return one.address == address &&
               (!one.is_up || std::ranges::count(findings_.problems, one.id, &Problem::node) > 0);
      });
      if (!failures_.contains(address) || !failures_.at(address).busy.empty() || is_explained)
        continue;
      found.push_back(
          {.check = "no_answer",
           .severity = views_.empty() ? Problem::Severity::kCritical : Problem::Severity::kWarning,
           .node = {},
           .text = fmt::format("{} can't be asked: {}.", address, failures_.at(address).cause),
           .advice = failures_.at(address).advice +
                     " --endpoints needs the client port of a running node."});
    }
    add_busy_nodes(found);
    found.insert(found.end(), findings_.problems.begin(), findings_.problems.end());
    for (const health::View& view : views_) {
      if (!is_foreign(view)) continue;
      found.push_back({.check = "other_cluster",
                       .node = {},
                       .text = fmt::format("The node at {} belongs to another cluster.",
                                           view.find(view.observer)->address),
                       .advice = "Name the nodes of one cluster in --endpoints. If it should be a "
                                 "member, check its --cluster and its data folder."});
    }
    std::ranges::stable_sort(found, {}, &Problem::severity);
    return found;
  }

 private:
  // The others may take a busy node for a frozen one, whose restart would be the wrong advice.
  void add_busy_nodes(std::vector<Problem>& found) const {
    for (const auto& [address, failure] : failures_) {
      if (failure.busy.empty()) continue;
      const auto member = std::ranges::find(view_.members, address, &health::Member::address);
      const NodeId id = member == view_.members.end() ? NodeId() : member->id;
      std::erase_if(found, [&](const Problem& one) {
        return id && one.node == id &&
               (one.check == "node_frozen" || one.check == "node_down" || one.check == "busy");
      });
      found.push_back(health::busy_problem(id, address, failure.busy));
    }
  }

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
        cluster.accept_shards();
        answers[i] = ask_for_view(cluster, addresses[i]);
        if (answers[i] || !answers[i].error().is_silent) return;
        answers[i].error().busy = ask_whether_busy(own, cluster, addresses[i]);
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
  Findings findings_;
};

// Nodes that have only just started need a moment to elect a leader and to catch up. And while one
// round waits for a frozen node, the others notice that it is silent. An election may also spoil a
// visit, and a long request may have ended just before its node was asked about it.
std::unique_ptr<Round> settled_round(Environment& environment, const Endpoints& endpoints,
                                     const std::string& sentinel_password) {
  constexpr auto kTimeToSettle = std::chrono::seconds(5);
  const auto is_starting = [](const health::Member& member) {
    const health::Facts* facts = member.current();
    return facts != nullptr &&
           std::chrono::seconds(facts->uptime_seconds) < std::chrono::seconds(5) &&
           (!facts->raft.is_caught_up || facts->raft.awaits_upgrade());
  };
  const auto end = environment.now() + kTimeToSettle;
  for (bool is_first = true;; is_first = false) {
    auto round = std::make_unique<Round>(environment, endpoints, sentinel_password);
    if (std::ranges::count(round->problems(), std::string_view("busy"), &Problem::check) > 0)
      return round;
    const bool is_in_doubt =
        (is_first && (!round->findings().problems.empty() || round->has_only_silence())) ||
        std::ranges::any_of(round->view().members, is_starting);
    if (!is_in_doubt || (!is_first && environment.now() >= end)) return round;
    environment.pause(std::chrono::milliseconds(300));
  }
}

std::string backup_note(const health::View& view) {
  const health::BackupFacts backup = health::newest_backup(view);
  const health::BackupFacts archive = health::newest_archive(view);
  const auto ago = [](std::uint64_t seconds) {
    return seconds < 2 ? "a moment ago" : health::time_text(1000 * seconds) + " ago";
  };
  return (backup.saved_unix_ms == 0
              ? "The cluster knows of no backup."
              : "The last backup was saved " + ago(backup.age_seconds) + ".") +
         (archive.archived_unix_ms == 0 ? ""
                                        : " The archive ends " + ago(archive.lag_seconds) + ".");
}

// The program's own pages would make the ratio of a small node look high.
void note_fragmentation(const health::View& view, std::vector<std::string>& notes) {
  constexpr std::uint64_t kSmallBytes = 32 << 20;
  std::vector<std::string> ratios;
  bool is_high = false;
  for (const health::Member& member : view.members) {
    if (!member.facts || member.facts->memory.resident_bytes < 2 * kSmallBytes) continue;
    const health::MemoryFacts& memory = member.facts->memory;
    ratios.push_back(fmt::format("{:.2f} at node {}", memory.fragmentation(), member.id.value()));
    is_high |= memory.resident_bytes > memory.used_bytes / 10 * 13 + kSmallBytes;
  }
  if (ratios.empty()) return;
  notes.push_back(fmt::format("The fragmentation ratio, resident by used memory, is {}.{}",
                              fmt::join(ratios, ", "),
                              is_high ? " It falls by itself unless activedefrag is no." : ""));
}

// A learner is often meant to be one, but hardly if its vote would let the cluster survive more.
void note_learners(const health::View& view, std::vector<std::string>& notes) {
  const auto voters = std::ranges::count_if(view.members, &health::Member::is_voter);
  const auto learners = std::ssize(view.members) - voters;
  if (view.cluster == 0 || (voters + learners - 1) / 2 == (voters - 1) / 2) return;
  for (const health::Member& member : view.members) {
    if (member.is_voter()) continue;
    notes.push_back(
        fmt::format("Node {0} is a learner, and has no vote. To give it one, run "
                    "`holdfast member promote {0}`.",
                    member.id.value()));
  }
}

void note_spanning_requests(const health::View& view, std::vector<std::string>& notes) {
  const auto counts = [](const health::Member& member) {
    return member.facts && member.facts->spans.is_counted;
  };
  if (view.members.empty() || !std::ranges::all_of(view.members, counts)) return;
  const std::string spanning = health::spanning_requests(view);
  notes.push_back(spanning.empty() ? "No request has spanned slots within a day, or since the "
                                     "nodes' start. So the store can get further shards."
                                   : spanning);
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

std::string verdict_on(const health::View& view) {
  return view.members.empty() ? "No node answers." : health::survival(view);
}

Diagnosis diagnose_cluster(Environment& environment, const Endpoints& endpoints,
                           const std::string& sentinel_password) {
  const auto round = settled_round(environment, endpoints, sentinel_password);
  Diagnosis diagnosis{round->view(), round->problems(), round->findings().notes};
  for (const Problem& remark : health::drift_in(diagnosis.view, false)) {
    diagnosis.notes.push_back(remark.text + " " + remark.advice);
  }
  for (const health::ScriptFacts& one : health::stopped_scripts(diagnosis.view)) {
    if (one.throttled_ms > 0) continue;
    diagnosis.notes.push_back("In the last ten minutes, a limit has stopped " +
                              health::script_text(one.script, one.user) + ".");
  }
  note_learners(diagnosis.view, diagnosis.notes);
  note_spanning_requests(diagnosis.view, diagnosis.notes);
  note_fragmentation(diagnosis.view, diagnosis.notes);
  const bool is_told = std::ranges::any_of(diagnosis.problems, [](const Problem& problem) {
    return problem.check == "backup" || problem.check == "archive";
  });
  if (!is_told && health::serves(diagnosis.view))
    diagnosis.notes.push_back(backup_note(diagnosis.view));
  return diagnosis;
}

// All shards see the same problems of the store, so only those of the named one are kept.
void add_to_store(Diagnosis part, std::uint64_t shard, bool is_named, Diagnosis& all) {
  const std::string name = fmt::format("Shard {}: ", shard);
  all.shards += name + verdict_on(part.view) + "\n";
  const std::vector<Problem> of_store = health::examine_store(part.view);
  for (Problem& problem : part.problems) {
    const bool is_of_store = std::ranges::count(of_store, problem.check, &Problem::check) > 0;
    if (is_of_store && !is_named) continue;
    if (!is_of_store) problem.text.insert(0, name);
    if (!is_named) problem.node = {};
    all.problems.push_back(std::move(problem));
  }
  for (const std::string& note : part.notes) all.notes.push_back(name + note);
}

}  // namespace

std::string Diagnosis::text() const {
  std::string all = shards.empty() ? verdict_on(view) + "\n" : shards;
  for (const Problem& problem : problems) {
    all +=
        "\n" + labelled(problem.severity_name(), problem.text) + labelled("to do", problem.advice);
  }
  for (const std::string& note : notes) all += "\n" + labelled("note", note);
  if (!problems.empty()) return all;
  return all + (notes.empty() ? "" : "\n") +
         "No problem was found in replication, disks, memory, clocks, certificates, ports, "
         "settings or builds.\n";
}

int Diagnosis::exit_code() const {
  if (problems.empty()) return 0;
  return problems.front().severity == Problem::Severity::kCritical ? 1 : kHasOnlyWarnings;
}

Diagnosis diagnose(Environment& environment, const Endpoints& endpoints,
                   const std::string& sentinel_password) {
  Diagnosis all = diagnose_cluster(environment, endpoints, sentinel_password);
  const health::Facts* witness = health::witness_of_store(all.view);
  if (witness == nullptr || witness->shards.empty()) return all;
  const Diagnosis named = std::exchange(all, {all.view, {}, {}});
  for (const health::ShardFacts& shard : health::witness_of_store(named.view)->shards) {
    const auto address = Address::parse(shard.address);
    const bool is_named = shard.shard == health::witness_of_store(named.view)->shard;
    if (is_named || !address) {
      add_to_store(is_named ? named : Diagnosis(), shard.shard, is_named, all);
    } else {
      const Endpoints there{{*address}, endpoints.access};
      const Diagnosis part = diagnose_cluster(environment, there, sentinel_password);
      all.other_shards.emplace_back(there, part.view);
      add_to_store(part, shard.shard, false, all);
    }
  }
  std::ranges::stable_sort(all.problems, {}, &Problem::severity);
  return all;
}

}  // namespace holdfast::tools
