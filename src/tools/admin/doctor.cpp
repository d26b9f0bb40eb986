#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <sstream>

#include "base/patience.hpp"
#include "health/busy.hpp"
#include "health/indexes.hpp"
#include "health/moves.hpp"
#include "health/rooms.hpp"
#include "health/service_checks.hpp"
#include "health/shard_comparison.hpp"
#include "health/store_checks.hpp"
#include "health/text.hpp"
#include "tools/admin/visit.hpp"

namespace holdfast::tools {

namespace {

using health::Problem;

constexpr int kHasOnlyWarnings = 3;

// The cluster that the doctor is to examine.
struct Patient {
  Endpoints endpoints;
  std::string sentinel_password;
  std::uint64_t cluster = 0;  // zero: whichever cluster the endpoints lead to
};

using AddressesByShard = std::map<std::uint64_t, std::vector<Address>>;

// Whether the node at `address` belongs to `shard`. Compares their cluster ids, and falls back to
// addresses if an id is unknown: a starting node has no id yet, and the store may not know that of
// a shard.
bool is_node_of(const health::ShardHealth& shard, const Address& address, const Testimony& view) {
  const auto has = [&](const std::string& text) {
    return std::ranges::count(shard.nodes, text, &health::ShardHealth::Node::address) > 0;
  };
  if (!view || view->cluster == 0) return has(address.to_string());
  if (shard.cluster != 0) return shard.cluster == view->cluster;
  return view->own().shard == shard.shard &&
         std::ranges::any_of(view->members, has, &health::Member::address);
}

// One pass of the doctor. It gets the health view from the endpoints, and then from the other
// members that they report. Finally it visits each member: it connects, logs in and reads.
class Round {
 public:
  Round(Environment& environment, const Patient& patient)
      : endpoints_(patient.endpoints), group_(endpoints_.addresses) {
    group_.pin(patient.cluster);
    ask(environment, group_.addresses());
    if (views_.empty()) return;
    const health::View first = health::merge(views_);
    group_.pin(first.cluster);
    std::vector<Address> others;
    for (const health::Member& member : first.members) {
      const auto address = dialed_address(member.address, endpoints_);
      if (!address || has_answered(member.id) || group_.is_given(*address)) continue;
      group_.learn_member(member.id.value(), address->to_string());
      others.push_back(*address);
    }
    ask(environment, others);
    view_ = health::merge(views_);
    // Skip the visits if a node is busy with a long request, because they would only time out.
    const auto is_busy = [](const auto& failure) { return !failure.second.busy.empty(); };
    if (view_.cluster != 0 && std::ranges::none_of(failures_, is_busy))
      findings_ = visit_members(environment, group_, endpoints_, view_, patient.sentinel_password);
  }

  // The merged health views of all nodes. The result has no members if no node has answered.
  const health::View& view() const { return view_; }
  bool has_answered(NodeId id) const {
    return std::ranges::any_of(
        views_, [&](const health::View& view) { return view.observer == id && !is_foreign(view); });
  }
  bool has_only_silence() const {
    return views_.empty() &&
           std::ranges::any_of(failures_, [](const auto& one) { return one.second.is_silent; });
  }
  bool has_only_strangers() const {
    return views_.empty() &&
           std::ranges::any_of(failures_, [](const auto& one) { return one.second.is_foreign; });
  }
  bool has_reached_nobody() const {
    return views_.empty() && std::ranges::all_of(failures_, [](const auto& one) {
             return one.second.is_unreached && one.second.busy.empty();
           });
  }
  // Returns the summary for nodes that answer, but only with errors. It is empty in other cases.
  std::string summary_of_refusals() const {
    if (!views_.empty()) return {};
    const auto failures = failures_ | std::views::values;
    if (std::ranges::any_of(failures, &NoView::refuses_user))
      return "The cluster refuses this login, so its health is unknown.";
    if (std::ranges::any_of(failures, &NoView::has_replied))
      return "The nodes answer only with errors, so the cluster's health is unknown.";
    return {};
  }
  const Findings& findings() const { return findings_; }
  // The endpoints that belong to other shards of the same store.
  const AddressesByShard& elsewhere() const { return elsewhere_; }

  std::vector<Problem> problems() const {
    std::vector<Problem> found;
    if (!views_.empty()) found = health::examine_cluster(view_);
    for (const Address& endpoint : endpoints_.addresses) {
      const std::string address = endpoint.to_string();
      const bool is_explained = std::ranges::any_of(view_.members, [&](const auto& one) {
        return one.address == address &&
               (!one.is_up || std::ranges::count(findings_.problems, one.id, &Problem::node) > 0);
      });
      if (!failures_.contains(address) || !failures_.at(address).busy.empty() || is_explained)
        continue;
      found.push_back(endpoint_problem(address, failures_.at(address)));
    }
    add_busy_nodes(found);
    found.insert(found.end(), findings_.problems.begin(), findings_.problems.end());
    for (const health::View& view : views_) {
      if (!is_foreign(view)) continue;
      found.push_back(
          {.check = "other_cluster",
           .node = {},
           .text = fmt::format("The node at {} belongs to another cluster.",
                               view.find(view.observer)->address),
           .advice = "Name the nodes of one store in --endpoints. If it should be a member, check "
                     "its --cluster and its data folder. A new shard needs `holdfast shard add`, "
                     "and one that has lost its folders `holdfast shard replace`."});
    }
    std::ranges::stable_sort(found, {}, &Problem::severity);
    return found;
  }

 private:
  Problem endpoint_problem(const std::string& address, const NoView& failure) const {
    const char* hint = failure.refuses_user() || failure.is_too_old
                           ? ""
                           : " --endpoints needs the client port of a running node.";
    return {.check = "no_answer",
            .severity = views_.empty() ? Problem::Severity::kCritical : Problem::Severity::kWarning,
            .node = {},
            .text = fmt::format("{} can't be asked: {}{}", address, failure.cause,
                                failure.cause.ends_with('.') ? "" : "."),
            .advice = failure.advice + hint};
  }

  // Reports busy nodes, replacing any report that they are frozen or down. Peers may mistake a busy
  // node for a frozen one, but advising a restart would be wrong.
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

  // Asks all nodes in parallel, so that the timeouts of frozen nodes overlap.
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
    for (const auto& task : tasks) task->join();
    std::vector<health::ShardHealth> others;
    for (const Testimony& answer : answers) {
      if (answer && others.empty() && group_.cluster() == 0)
        others = health::other_shards_of(*answer);
    }
    for (std::size_t i = 0; i < addresses.size(); ++i) {
      const auto shard = std::ranges::find_if(others, [&](const health::ShardHealth& one) {
        return is_node_of(one, addresses[i], answers[i]);
      });
      if (shard != others.end()) {
        elsewhere_[shard->shard].push_back(addresses[i]);
      } else if (answers[i]) {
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
  AddressesByShard elsewhere_;
};

// Runs a Round, and repeats it if its findings may be transient:
// - Newly started nodes need a moment to elect a leader and catch up.
// - If a node has just frozen, its peers may have answered before they noticed that.
// - An election may have made a visit fail.
// - A node may look frozen only because it was busy with a long request, which has ended since.
std::unique_ptr<Round> settled_round(Environment& environment, const Patient& patient) {
  constexpr auto kTimeToSettle = std::chrono::seconds(5);
  const auto is_starting = [](const health::Member& member) {
    const health::Facts* facts = member.current();
    return facts != nullptr &&
           std::chrono::seconds(facts->uptime_seconds) < std::chrono::seconds(5) &&
           (!facts->raft.is_caught_up || facts->raft.awaits_upgrade() ||
            facts->obstacles.asks_shards || facts->indexes.is_rebuilding);
  };
  const auto end = environment.now() + stretched(kTimeToSettle);
  for (bool is_first = true;; is_first = false) {
    auto round = std::make_unique<Round>(environment, patient);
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
                                        : " The archive ends " + ago(archive.lag_seconds) + ".") +
         (archive.lacks_base() ? " The archive waits for a base backup." : "");
}

// Adds a note with each node's fragmentation ratio. Nodes that use little memory are skipped,
// because the program's own pages would inflate their ratio.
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

// Learners are often intentional, so they are mentioned only if promoting them would let the
// cluster tolerate more failures.
void note_learners(const health::View& view, std::vector<std::string>& notes) {
  const auto voters = std::ranges::count_if(view.members, &health::Member::is_voter);
  const auto learners = std::ssize(view.members) - voters;
  if (view.cluster == 0 || (voters + learners - 1) / 2 == (voters - 1) / 2) return;
  for (const health::Member& member : view.members) {
    if (member.is_voter() || !health::why_stays_learner(view, member.id).empty()) continue;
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
  notes.push_back(spanning.empty()
                      ? "No request that shards would refuse has come within a day, or since the "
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

// The doctor's findings in one cluster.
struct Checkup {
  health::View view = {};
  health::ShardHealth judgement = {};
  std::vector<std::string> notes = {};
  AddressesByShard elsewhere = {};
  bool has_only_strangers = false;  // another cluster answers at the expected cluster's addresses
};

Checkup check_cluster(Environment& environment, const Patient& patient) {
  const auto round = settled_round(environment, patient);
  const health::View& view = round->view();
  Checkup found{view, health::judge_cluster(view), round->findings().notes, round->elsewhere(),
                round->has_only_strangers()};
  found.judgement.problems = round->problems();
  if (std::string summary = round->summary_of_refusals(); !summary.empty())
    found.judgement.summary = std::move(summary);
  if (patient.cluster == 0 && round->has_reached_nobody()) {
    found.notes.emplace_back(
        "If all nodes are gone for good, start a new store, and run `holdfast restore BACKUP`. See "
        "docs/restore.md.");
  }
  for (const Problem& remark : health::drift_in(view, false)) {
    found.notes.push_back(remark.text + " " + remark.advice);
  }
  for (const health::ScriptFacts& one : health::stopped_scripts(view)) {
    if (one.throttled_ms > 0) continue;
    found.notes.push_back("In the last ten minutes, a limit has stopped " +
                          health::script_text(one.script, one.user) + ".");
  }
  health::note_indexes(view, found.notes);
  note_learners(view, found.notes);
  note_spanning_requests(view, found.notes);
  note_fragmentation(view, found.notes);
  const bool is_told = std::ranges::any_of(found.judgement.problems, [](const Problem& problem) {
    return problem.check == "backup" || problem.check == "archive";
  });
  if (!is_told && health::has_majority(view)) found.notes.push_back(backup_note(view));
  return found;
}

// Returns the addresses at which the doctor contacts `shard`. Those `given` by the user come first,
// because the advertised ones may be unreachable from this machine.
std::vector<Address> addresses_to_ask(const health::ShardHealth& shard,
                                      std::vector<Address> given) {
  const bool is_any_up = std::ranges::any_of(shard.nodes, &health::ShardHealth::Node::is_up);
  for (const health::ShardHealth::Node& node : shard.nodes) {
    const auto address = Address::parse(node.address);
    if (!address || address->is_wildcard() || (is_any_up && !node.is_up)) continue;
    if (std::ranges::count(given, *address) == 0) given.push_back(*address);
  }
  return given;
}

// Merges the doctor's findings (`found`) into `shard`, the health that a shard has reported to the
// other shards. If the doctor has reached the shard, the findings replace the report. Otherwise
// they are added to the report, because the shard may still be serving.
void take_checkup(Checkup& found, health::ShardHealth& shard) {
  found.judgement.shard = shard.shard;
  if (!found.view.members.empty()) {
    shard = std::move(found.judgement);
    return;
  }
  if (found.has_only_strangers && !shard.serves) {
    shard.summary = "Another cluster runs at its addresses.";
    shard.problems.push_back(health::lost_shard(shard.shard));
    return;
  }
  for (Problem& problem : found.judgement.problems) {
    if (shard.serves && problem.check == "no_answer")
      problem.severity = Problem::Severity::kWarning;
    shard.problems.push_back(std::move(problem));
  }
}

// Examines all shards in parallel, so that the timeouts for a frozen machine's nodes overlap.
void check_other_shards(Environment& environment, const Patient& first, Checkup& own,
                        Diagnosis& all) {
  std::vector<health::ShardHealth>& shards = all.view.other_shards;
  std::vector<Patient> patients(shards.size(), first);
  std::vector<Checkup> found(shards.size());
  std::vector<std::unique_ptr<Task>> tasks;
  for (std::size_t i = 0; i < shards.size(); ++i) {
    patients[i].cluster = shards[i].cluster;
    patients[i].endpoints.addresses = addresses_to_ask(shards[i], own.elsewhere[shards[i].shard]);
    if (patients[i].endpoints.addresses.empty()) continue;
    tasks.push_back(environment.spawn(
        [&, i](Environment& its) { found[i] = check_cluster(its, patients[i]); }));
  }
  for (const auto& task : tasks) task->join();
  std::map<std::string, std::vector<std::uint64_t>> notes;
  for (const std::string& note : own.notes) notes[note].push_back(own.judgement.shard);
  for (std::size_t i = 0; i < shards.size(); ++i) {
    if (patients[i].endpoints.addresses.empty()) continue;
    take_checkup(found[i], shards[i]);
    all.other_shards.emplace_back(patients[i].endpoints, found[i].view);
    for (const std::string& note : found[i].notes) notes[note].push_back(shards[i].shard);
  }
  all.notes.clear();
  for (auto& [note, numbers] : notes) {
    std::ranges::sort(numbers);
    all.notes.push_back(fmt::format("S{}: {}", health::shards_text(numbers).substr(1), note));
  }
}

}  // namespace

std::string Diagnosis::text() const {
  std::string all;
  for (const health::ShardHealth& shard : verdict.shards)
    all += fmt::format("Shard {}: {}\n", shard.shard, health::as_text(shard.summary));
  all += verdict.summary + "\n";
  for (const Problem& problem : verdict.problems) {
    all +=
        "\n" + labelled(problem.severity_name(), problem.text) + labelled("to do", problem.advice);
  }
  for (const std::string& note : notes) all += "\n" + labelled("note", note);
  if (!verdict.problems.empty() || !verdict.serves) return all;
  return all + (notes.empty() ? "" : "\n") +
         "No problem was found in replication, disks, memory, clocks, certificates, ports, "
         "settings or builds.\n";
}

int Diagnosis::exit_code() const {
  if (!verdict.serves) return 1;
  if (verdict.problems.empty()) return 0;
  return verdict.problems.front().severity == Problem::Severity::kCritical ? 1 : kHasOnlyWarnings;
}

Diagnosis diagnose(Environment& environment, const Endpoints& endpoints,
                   const std::string& sentinel_password) {
  const Patient first{endpoints, sentinel_password};
  Checkup own = check_cluster(environment, first);
  Diagnosis all{.view = own.view, .notes = own.notes};
  all.view.other_shards = health::other_shards_of(own.view);
  if (!all.view.other_shards.empty()) check_other_shards(environment, first, own, all);
  all.verdict = health::judge(all.view, std::move(own.judgement));
  std::ranges::copy(health::tolerated_differences(all.verdict.shards),
                    std::back_inserter(all.notes));
  const health::Facts* witness = health::witness_of_store(all.view);
  const std::string moves = witness == nullptr ? "" : health::moves_text(witness->moves);
  if (!moves.empty()) all.notes.insert(all.notes.begin(), moves);
  return all;
}

}  // namespace holdfast::tools
