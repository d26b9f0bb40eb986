#include "health/checks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <iterator>
#include <utility>

#include "health/lost_writes.hpp"
#include "health/memory.hpp"
#include "health/refusals.hpp"
#include "health/rooms.hpp"
#include "health/service_checks.hpp"
#include "health/store_checks.hpp"
#include "health/text.hpp"
#include "health/tiering.hpp"

namespace holdfast::health {

namespace {

using enum Problem::Severity;

constexpr std::uint64_t kSlowSyncUs = 50'000;
constexpr std::uint64_t kHangingSyncMs = 5000;
constexpr std::int64_t kWrongClockMs = 5000;
constexpr std::int64_t kCertificateWarningSeconds = 28 * 86'400;

bool has_room(const Member& member) {
  return member.is_up && !(member.facts && member.facts->disk.is_full);
}

bool has_files(const Member& member) {
  return !member.facts || member.facts->disk.lost_files.empty();
}

bool accepts_deletes(const Member& member) {
  return member.is_up && has_files(member) && !(member.facts && member.facts->disk.refuses_deletes);
}

// Describes a cluster in which the voters with room on their disks are no majority.
std::string shortage_text(const View& view) {
  if (beyond_majority(view, has_files) < 0)
    return "Too few voters have their data folders: the cluster accepts only reads.";
  if (beyond_majority(view, accepts_deletes) < 0)
    return "Too few voters can store writes: the cluster accepts only reads.";
  return fmt::format(
      "Too few voters have {}room on their disks: the cluster accepts only reads and deletes.",
      std::ranges::all_of(view.members, has_files) ? "" : "their data folders and ");
}

struct Voters {
  explicit Voters(const View& view) {
    for (const Member& member : view.members) {
      if (member.is_voter()) ++all;
      if (member.is_voter() && !member.is_up) down.push_back(member.id);
    }
  }
  std::size_t up() const { return all - down.size(); }

  std::size_t all = 0;
  std::vector<NodeId> down;
};

// Runs the health checks on one node's view of the cluster, and collects the problems.
class Examination {
 public:
  explicit Examination(const View& view) : view_(view) {}

  std::vector<Problem> run() && {
    majority();
    for (const Member& member : view_.members) {
      if (!member.is_up) absence(member);
      const Facts* facts = member.current();
      if (facts == nullptr) continue;
      replication(member.id, *facts);
      if (facts->disk.read_refusal.empty()) lease(member.id, facts->raft);
      links(member.id, facts->raft);
      disk(member.id, *facts);
      check_memory(view_, member.id, *facts, problems_);
      clients(member.id, facts->load);
      clock(member.id, facts->clock_ahead_ms);
      cluster_time(member.id, facts->cluster_time_ahead_ms);
      certificate(member.id, facts->security);
      ports(member.id, facts->security);
      audit_log(member.id, facts->disk.audit);
    }
    check_tiering(view_, problems_);
    settings();
    std::ranges::move(drift_in(view_, true), std::back_inserter(problems_));
    builds();
    std::ranges::move(examine_service(view_), std::back_inserter(problems_));
    std::ranges::move(examine_machines(view_), std::back_inserter(problems_));
    std::ranges::stable_sort(problems_, {}, &Problem::severity);
    return std::move(problems_);
  }

 private:
  void add(std::string_view check, Problem::Severity severity, NodeId node, std::string text,
           std::string advice) {
    problems_.push_back({check, severity, node, std::move(text), std::move(advice)});
  }

  // Returns a sentence for each distinct connection failure between `from` and `to`, where zero
  // means any member. Omits refused or closed connections to a node that is known to be down.
  std::string link_failures(NodeId from, NodeId to) const {
    std::map<std::pair<NodeId, std::string>, std::vector<NodeId>> nodes;
    for (const Member& member : view_.reporting()) {
      if (from && member.id != from) continue;
      const LinkFailures& failures = member.facts->link_failures;
      for (const Member& other : view_.members) {
        const auto failure = failures.find(std::to_string(other.id.value()));
        if (failure == failures.end() || (to ? other.id != to : !other.is_up)) continue;
        const bool has_ended = failure->second.ends_with("refused") ||
                               failure->second.ends_with("closed the connection");
        if (other.is_up || !has_ended) nodes[{other.id, failure->second}].push_back(member.id);
      }
    }
    std::string text;
    for (const auto& [failure, ids] : nodes) {
      text += fmt::format(" The connection from {} to node {} fails {}.", nodes_text(ids),
                          failure.first.value(), failure.second);
    }
    return text;
  }

  void add_unstored_votes() {
    add("no_majority", kCritical, {},
        "Enough voters are up, but too few can store a vote, so they elect no leader. Reads and "
        "writes fail.",
        beyond_majority(view_, has_files) < 0
            ? "Too many data folders are gone. Stop no node before `holdfast backup FILE "
              "--without-quorum` has saved the data."
            : "Solve the problems that are listed for the individual nodes.");
  }

  void majority() {
    const Voters voters(view_);
    if (view_.cluster == 0) {
      std::string missing =
          voters.down.empty() ? "" : " It waits for " + nodes_text(voters.down) + ".";
      for (const Member& member : view_.members) missing += link_failures({}, member.id);
      return add("no_cluster", kCritical, {}, "The cluster has not begun yet." + missing,
                 "Start all nodes of --cluster with the same list. If they run, their logs say why "
                 "they don't connect.");
    }
    if (has_majority(view_)) return;
    for (const Member& member : view_.reporting()) {
      if (member.facts->raft.blocking_suspects.empty()) continue;
      return problems_.push_back(
          blocked_by_put_back(member.facts->raft.blocking_suspects, voters.down));
    }
    if (beyond_majority(view_, &Member::is_up) >= 0) {
      if (beyond_majority(view_, accepts_deletes) < 0) return add_unstored_votes();
      return add("no_majority", kCritical, {},
                 "Enough voters are up, but they form no majority with a leader. Reads and writes "
                 "fail with CLUSTERDOWN." +
                     link_failures({}, {}),
                 "Check the network between the nodes, and read their logs.");
    }
    add("no_majority", kCritical, {},
        fmt::format("The majority is lost: {} of {} voters can be reached. Reads and writes fail "
                    "with CLUSTERDOWN; no acknowledged write is lost.",
                    voters.up(), voters.all),
        fmt::format("Start {}, or repair the network. If they are gone for good, save a remaining "
                    "node with `holdfast backup FILE --without-quorum`, and make a new cluster "
                    "with `holdfast restore FILE`. See \"When a majority is gone for good\" in "
                    "docs/disasters.md.",
                    nodes_text(voters.down)));
  }

  void absence(const Member& member) {
    if (view_.cluster == 0) return;
    const Problem::Severity severity = member.is_voter() ? kCritical : kWarning;
    const std::string name = fmt::format("Node {} ({})", member.id.value(), member.address);
    const std::string since =
        member.silent_ms == 0 ? "" : " It was last heard " + time_text(member.silent_ms) + " ago.";
    if (member.is_connected) {
      return add("node_frozen", severity, member.id,
                 name + " is frozen: its connections are open, but it does not answer." + since,
                 "Check whether its process is suspended, or its machine or network hangs. If it "
                 "stays so, kill it and start it again.");
    }
    add("node_down", severity, member.id, name + " is down." + since + link_failures({}, member.id),
        std::string("Start it; its log says why it stopped. If it runs, check the network.") +
            (has_majority(view_)
                 ? " If its machine is lost, replace it with `holdfast member replace`."
                 : ""));
  }

  void replication(NodeId id, const Facts& facts) {
    const RaftFacts& raft = facts.raft;
    const IndexFacts& indexes = facts.indexes;
    if (!raft.snapshot_trouble.empty()) {
      add("snapshot_failed", kWarning, id,
          fmt::format("Node {} has trouble with a snapshot: {}.", id.value(),
                      raft.snapshot_trouble),
          "Check the free space and the log of the node that needs it. The leader tries again.");
    }
    if (!facts.obstacles.wrong_data.empty()) {
      return add(
          "wrong_data", kCritical, id,
          fmt::format("Node {} answers no clients: {}.", id.value(), facts.obstacles.wrong_data),
          "Start the nodes that are down, so that a majority can decide. Otherwise find the "
          "machine with faulty memory, and take it out with `holdfast member remove`. See \"Nodes "
          "whose data differs\" in docs/failures.md.");
    }
    if (!has_majority(view_)) return;
    if (!raft.has_majority) {
      add("cut_off", kCritical, id,
          fmt::format(
              "Node {} runs, but is cut off from the majority, so it serves no clients.{}{}",
              id.value(), link_failures(id, {}), link_failures({}, id)),
          "Check the network between it and the others, its settings, and its log.");
    } else if (has_stopped_applying(facts) || !why_stays_learner(view_, id).empty()) {
      return;  // check_tiering() names the cause, and waiting would not help
    } else if (!facts.disk.read_refusal.empty()) {
      add("behind", kWarning, id,
          fmt::format("Node {} refuses reads: {}.", id.value(), facts.disk.read_refusal),
          "Let load balancers probe /servez, which fails until the node can follow again.");
    } else if (!raft.is_caught_up) {
      add("behind", kWarning, id,
          fmt::format("Node {} is behind: {}. Its clients wait.", id.value(), behind_text(raft)),
          "Stop no other node until `holdfast wait` returns. If it does not catch up, check its "
          "disk, processor and network.");
    } else if (indexes.is_rebuilding) {
      add("behind", kWarning, id,
          fmt::format("Node {} {}. Its searches wait.", id.value(), rebuilding_text(indexes)),
          "Stop no other node until `holdfast wait` returns.");
    }
  }

  void audit_log(NodeId id, const AuditFacts& audit) {
    if (audit.trouble.empty()) return;
    add("audit_log", kWarning, id,
        fmt::format("The audit log of node {} does not work: {}. Lines lost so far: {}.",
                    id.value(), audit.trouble, audit.lost_lines),
        "Check the file's disk and folder. The node keeps serving, and resumes the log by itself.");
  }

  // Reports a lost read lease, unless the node is cut off or behind, which other checks report.
  void lease(NodeId id, const RaftFacts& raft) {
    if (raft.lease_lost_ms == 0 || !raft.has_majority || !raft.is_caught_up) return;
    add("lease_lost", kWarning, id,
        fmt::format("Node {} lost its lease {} ago, so its reads take a round trip in spite of "
                    "read-mode local.",
                    id.value(), time_text(raft.lease_lost_ms)),
        "Check the node's CPU limit, its machine, and its distance from the leader. The "
        "leader's log may say which it is. The lease returns when the node has kept up for a "
        "while.");
  }

  void links(NodeId id, const RaftFacts& raft) {
    const auto is_in_majority = [](const Facts* facts) {
      return facts != nullptr && facts->raft.has_majority && facts->is_settled();
    };
    if (!is_in_majority(view_.find(id)->current())) return;
    for (const NodeId other : raft.unheard) {
      const Member* member = view_.find(other);
      if (member == nullptr || !is_in_majority(member->current())) continue;
      add("broken_link", kWarning, id,
          fmt::format("Node {} does not hear node {}, although both run.{}", id.value(),
                      other.value(), link_failures(id, other)),
          "Check the network and the firewall between the two. Without this link, the next "
          "election may fail.");
    }
  }

  void disk(NodeId id, const Facts& facts) {
    const DiskFacts& space = facts.disk;
    // Space is low in two cases:
    // - The next snapshot would not fit.
    // - The free space is under 10 % of the disk, and also small compared with the data.
    // The 10 % test alone is not enough, because 10 % of a large disk may be plenty.
    const bool is_low = space.free_bytes < facts.load.data_bytes ||
                        (space.free_bytes < space.size_bytes / 10 &&
                         space.free_bytes < (1 << 30) + 3 * facts.load.data_bytes);
    if (!space.lost_files.empty()) {
      problems_.push_back(lost_files_at(id, space.lost_files));
    } else if (space.is_full) {
      add("disk_full", kCritical, id,
          fmt::format("The disk of node {} is full. The node refuses writes with MISCONF.",
                      id.value()),
          "Free space, enlarge the disk" + or_delete_keys(view_, facts) +
              ". The node continues without a restart." + set_aside_advice(space));
    } else if (space.size_bytes != 0 && is_low) {
      add("disk_low", kWarning, id,
          fmt::format("The disk of node {} is nearly full: {} of {} are free.", id.value(),
                      size_text(space.free_bytes), size_text(space.size_bytes)),
          "Free space or enlarge the disk, before the node has to refuse writes." +
              set_aside_advice(space));
    }
    if (space.sync_us < kSlowSyncUs && space.syncing_ms < kHangingSyncMs) return;
    add("disk_slow", kWarning, id,
        fmt::format("The disk of node {} is slow: {}.", id.value(),
                    space.syncing_ms >= kHangingSyncMs
                        ? "a sync has been running for " + time_text(space.syncing_ms)
                        : "a sync takes " + time_text(space.sync_us / 1000)),
        "Look for other programs that use the disk, and for a limit of the volume. Each write "
        "waits for the disks of a majority.");
  }

  void clients(NodeId id, const LoadFacts& load) {
    if (!is_near(load.clients, load.clients_max)) return;
    add("clients", load.clients >= load.clients_max ? kCritical : kWarning, id,
        fmt::format("Node {} has {} clients, and accepts at most {}.", id.value(), load.clients,
                    load.clients_max),
        "Look for leaked connections with CLIENT LIST, or raise max-clients.");
  }

  void clock(NodeId id, std::int64_t ahead_ms) {
    if (ahead_ms > -kWrongClockMs && ahead_ms < kWrongClockMs) return;
    add("clock", kWarning, id,
        fmt::format("The clock of node {} is {} {} those of the other members.", id.value(),
                    time_text(magnitude(ahead_ms)), ahead_ms > 0 ? "ahead of" : "behind"),
        "Check NTP on all nodes. If a majority of the clocks is wrong, keys expire at wrong "
        "times.");
  }

  void cluster_time(NodeId id, std::int64_t ahead_ms) {
    if (ahead_ms > -kWrongClockMs && ahead_ms < kWrongClockMs) return;
    add("clock", kWarning, id,
        fmt::format("The cluster time, by which keys expire, is {} {} the clocks of the members.",
                    time_text(magnitude(ahead_ms)), ahead_ms > 0 ? "ahead of" : "behind"),
        ahead_ms > 0 ? "Check NTP on all nodes. Once all nodes are upgraded, the time follows a "
                       "majority of the clocks within a minute."
                     : "Check NTP on all nodes. If their clocks are right, restart all nodes at "
                       "once, or let the time catch up by six minutes per hour.");
  }

  void certificate(NodeId id, const SecurityFacts& security) {
    const std::int64_t left = security.certificate_left_seconds;
    if (security.certificate.empty() || left > kCertificateWarningSeconds) return;
    const std::string time = time_text(magnitude(left) * 1000);
    add("certificate", left > 0 ? kWarning : kCritical, id,
        fmt::format("The certificate '{}' of node {} {}.", security.certificate, id.value(),
                    left > 0 ? "ends in " + time : "ended " + time + " ago: new connections fail"),
        "Renew it, and replace its files. The node reads them without a restart.");
  }

  void ports(NodeId id, const SecurityFacts& security) {
    const auto open = [&](const char* text, const char* advice) {
      add("open_port", kWarning, id, fmt::format("Node {} {}.", id.value(), text), advice);
    };
    if (security.is_open_to_clients) {
      open("has an open port: whoever reaches it can read and change all data",
           "Set --password-file, or let --listen name a loopback address.");
    }
    if (security.is_open_to_nodes) {
      open("has an open port for nodes: whoever reaches it can pose as a member",
           "Give all nodes the same --cluster-secret-file.");
    }
    if (security.allows_plaintext) {
      open("also accepts connections without TLS and proof",
           "Remove --allow-plaintext when all nodes and clients have changed to TLS.");
    }
  }

  // Returns "A on node 1; B on nodes 2 and 3", or nothing if all nodes that have a value agree.
  std::string differences(const std::function<std::string(const Facts&)>& value_of) const {
    std::map<std::string, std::vector<NodeId>> nodes;
    for (const Member& member : view_.reporting())
      nodes[value_of(*member.facts)].push_back(member.id);
    nodes.erase("");
    std::string text;
    for (const auto& [value, ids] : nodes) {
      text += (text.empty() ? "" : "; ") + value + " on " + nodes_text(ids);
    }
    return nodes.size() > 1 ? text : "";
  }

  const Facts* any_facts() const {
    auto members = view_.reporting();
    return members.empty() ? nullptr : members.front().current();
  }

  void settings() {
    if (any_facts() == nullptr) return;
    for (const auto& setting : any_facts()->settings) {
      const std::string values = differences([&](const Facts& facts) {
        const auto found = facts.settings.find(setting.first);
        return found == facts.settings.end() ? std::string() : found->second;
      });
      if (values.empty()) continue;
      add("settings", kWarning, {},
          fmt::format("The setting {} differs: {}.", setting.first, values),
          "Give all nodes the same value, or the cluster behaves differently after a failover.");
    }
  }

  void builds() {
    const char* advice = "Finish the upgrade: restart the remaining nodes with the new version.";
    const Facts* facts = any_facts();
    if (const std::string values = differences(&Facts::build); !values.empty()) {
      add("builds", kWarning, {}, "The nodes run different builds: " + values + ".", advice);
    } else if (facts != nullptr && facts->raft.awaits_upgrade() && has_majority(view_) &&
               facts->raft.is_caught_up) {
      add("builds", kWarning, {},
          fmt::format("The cluster works by rules {}, not {}: a member is down or runs an earlier "
                      "build. Until all are upgraded and up, new commands are refused.",
                      facts->raft.rules, facts->raft.rules_known),
          advice);
    }
  }

  static std::uint64_t magnitude(std::int64_t number) {
    const auto bits = static_cast<std::uint64_t>(number);
    return number < 0 ? 0 - bits : bits;
  }

  const View& view_;
  std::vector<Problem> problems_;
};

}  // namespace

std::vector<Problem> examine_cluster(const View& view) {
  return Examination(view).run();
}

std::vector<Problem> drift_in(const View& view, bool is_problem) {
  std::map<Drift, std::vector<NodeId>> nodes;
  for (const Member& member : view.reporting()) {
    for (const Drift& drift : member.facts->drift) {
      if (drift.is_problem == is_problem) nodes[drift].push_back(member.id);
    }
  }
  std::vector<Problem> found;
  found.reserve(nodes.size());
  for (const auto& [drift, ids] : nodes) {
    found.push_back({"settings", kWarning, ids.size() == 1 ? ids[0] : NodeId(),
                     fmt::format("On {}, {}.", nodes_text(ids), drift.text), drift.advice});
  }
  return found;
}

std::string or_delete_keys(const View& view, const Facts& facts) {
  if (facts.disk.refuses_deletes) return "";
  return has_majority(view) && facts.obstacles.import_source.empty() ? ", or delete keys" : "";
}

bool has_majority(const View& view) {
  return std::ranges::any_of(view.reporting(),
                             [](const Member& member) { return member.facts->raft.has_majority; });
}

int beyond_majority(const View& view, const std::function<bool(const Member&)>& condition) {
  const auto beyond = [&](bool Member::*is_in_set) {
    int voters = 0;
    int meeting = 0;
    for (const Member& member : view.members) {
      voters += member.*is_in_set ? 1 : 0;
      meeting += member.*is_in_set && condition(member) ? 1 : 0;
    }
    return meeting - (voters / 2 + 1);
  };
  return std::min(beyond(&Member::votes), beyond(&Member::voted));
}

int spare_voters(const View& view) {
  const auto is_fit = [](const Member& member) {
    return has_room(member) &&
           (!member.facts ||
            (member.facts->raft.has_majority && member.facts->raft.is_caught_up &&
             !has_stopped_applying(*member.facts) && !member.facts->indexes.is_rebuilding));
  };
  return serves(view) ? std::max(beyond_majority(view, is_fit), 0) : 0;
}

std::string survival(const View& view) {
  if (view.cluster == 0) return "The cluster has not begun yet, and serves no clients.";
  const Voters voters(view);
  if (!has_majority(view)) {
    if (!view.observer) return "The cluster has no majority, and answers no reads or writes.";
    return fmt::format("Node {} has no majority, and answers no reads or writes.",
                       view.observer.value());
  }
  for (const Member& member : view.reporting()) {
    if (serves(view) || !member.facts->raft.has_majority) continue;
    return fmt::format("No node serves requests. Node {} says: {}.", member.id.value(),
                       refusal_at(view, *member.facts));
  }
  if (beyond_majority(view, has_room) < 0 && beyond_majority(view, &Member::is_up) >= 0)
    return shortage_text(view);
  if (const std::string refusal = refusals_in(view); !refusal.empty()) return as_sentence(refusal);
  if (voters.all == 1) return "The cluster has a single voter, and can't survive its loss.";
  const int spare = spare_voters(view);
  const bool is_whole = spare == static_cast<int>(voters.all - 1) / 2 && voters.down.empty();
  const std::string up = voters.down.empty()
                             ? fmt::format("All {} voters are up", voters.all)
                             : fmt::format("{} of {} voters are up", voters.up(), voters.all);
  if (spare == 0) {
    return fmt::format("{}: the cluster works, but can't survive the loss of {} node{}.", up,
                       voters.down.empty() ? "a" : "another",
                       voters.down.empty() && !is_whole ? " right now" : "");
  }
  return fmt::format("{}: the cluster survives the loss of {} {}node{}.", up,
                     spare == 1 ? "one" : std::to_string(spare), is_whole ? "" : "more ",
                     spare == 1 ? "" : "s");
}

}  // namespace holdfast::health
