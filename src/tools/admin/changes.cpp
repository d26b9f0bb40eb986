// The commands that change something: members, the leader, and snapshots.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/patience.hpp"
#include "tools/admin/admin.hpp"
#include "tools/admin/shard_choice.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {
namespace {

using namespace std::chrono_literals;

// Calls `work` with a retry policy that seeks the leader until `deadline`. A Failure is rethrown
// with a message that says whether the change may have happened.
template <class Work>
auto at_leader(Environment& environment, Cluster& cluster, Instant deadline, const Work& work) {
  try {
    return work(Attempts{Choice::kLeader, deadline - environment.now(), true});
  } catch (const HasShards&) {
    throw;
  } catch (const Failure& failure) {
    if (failure.is_refusal()) throw Failure("refused: " + failure.reply, failure.reply);
    if (cluster.group().may_be_executed()) {
      throw Failure(fmt::format("not finished in time, but it may still be carried out: {}\nIt is "
                                "safe to run the same command again.",
                                failure.what()),
                    Failure::Kind::kUnknown);
    }
    throw Failure(std::string("not done: ") + failure.what());
  }
}

// Says how far a new member has caught up with the leader.
std::string progress_of(Cluster& cluster, const Address& leader, std::uint64_t id) {
  const std::vector<Fields> members = cluster.open(leader).members;
  const auto member =
      std::ranges::find(members, id, [](const Fields& fields) { return fields.number("id"); });
  if (member == members.end()) return "waiting until it has joined: start it with --join";
  if (member->number("connected") == 0) {
    return "waiting: the leader can't reach it at " + member->text("address");
  }
  try {
    const auto address = member->number("lag") == 0 ? std::nullopt : cluster.group().address_of(id);
    const Fields status = address ? cluster.open(*address).status : Fields();
    if (status.number("snapshot_total") != 0) {
      return fmt::format("{}, has received {} of {} of a snapshot", member->text("standing"),
                         bytes_text(status.number("snapshot_received")),
                         bytes_text(status.number("snapshot_total")));
    }
  } catch (const LinkLost&) {  // NOLINT(bugprone-empty-catch): the leader's view is enough
  }
  return fmt::format("{}, has {} of {} log entries", member->text("standing"),
                     member->number("match"), member->number("last_index"));
}

// Makes `cluster` report, while it waits for a reply, how far node `id` has caught up. The leader
// is polled at most once a second, and a line is printed only if the text has changed.
void show_progress_of(Environment& environment, Cluster& cluster, std::uint64_t id) {
  cluster.while_waiting([&environment, &cluster, id, due = Instant(),
                         shown = std::string()](const Address* leader) mutable {
    if (leader == nullptr || environment.now() < due) return;
    due = environment.now() + 1s;
    try {
      const std::string line = progress_of(cluster, *leader, id);
      if (std::exchange(shown, line) == line) return;
      environment.notice(fmt::format("node {}: {}", id, line));
    } catch (const LinkLost&) {  // NOLINT(bugprone-empty-catch): the request will notice it, too
    }
  });
}

// Returns the RAFT command, and the text to print after "node N" on success.
std::pair<Words, std::string> request_for(const MemberChange& change) {
  const std::string id = std::to_string(change.node);
  const std::string replaced = std::to_string(change.replaced);
  switch (change.kind) {
    case MemberChange::Kind::kAdd:
      return {{"RAFT", "ADD", id, change.address}, "is now a voter"};
    case MemberChange::Kind::kAddLearner:
      return {{"RAFT", "ADD", id, change.address, "LEARNER"}, "is now a learner"};
    case MemberChange::Kind::kRemove:
      return {{"RAFT", "REMOVE", id}, "is no longer a member"};
    case MemberChange::Kind::kPromote:
      return {{"RAFT", "PROMOTE", id}, "is now a voter"};
    case MemberChange::Kind::kReplace:
      return {{"RAFT", "ADD", id, change.address, "REPLACES", replaced},
              "is now a voter and has replaced node " + replaced};
    case MemberChange::Kind::kMove:
      break;
  }
  return {{"RAFT", "MOVE", id, change.address}, "is now at " + change.address};
}

void warn_of_few_voters(Environment& environment, const std::vector<Fields>& members,
                        std::uint64_t removed) {
  std::size_t left = 0;
  bool was_voter = false;
  for (const Fields& member : members) {
    if (member.text("standing") != "voter") continue;
    if (member.number("id") == removed) {
      was_voter = true;
    } else {
      ++left;
    }
  }
  if (!was_voter || left >= 3) return;
  environment.notice(fmt::format(
      "warning: {}. Add nodes with `holdfast member add` until there are three voters",
      left == 2 ? "two voters are left, and the cluster stops if either of them fails"
                : "one voter is left, and acknowledged writes are lost if its disk fails"));
}

}  // namespace

int change_members(Environment& environment, Cluster& cluster, const MemberChange& change,
                   Duration timeout) {
  const Instant deadline = environment.now() + timeout;
  std::vector<Fields> members;  // the members before a removal
  if (change.kind == MemberChange::Kind::kRemove) {
    members = at_leader(environment, cluster, deadline, [&](Attempts attempts) {
      return cluster.run(attempts, [](const Cluster::Node& leader) { return leader.members; });
    });
    const auto is_node = [&](const Fields& member) { return member.number("id") == change.node; };
    if (!members.empty() && std::ranges::none_of(members, is_node)) {
      throw Failure(fmt::format("node {} is not a member", change.node));
    }
  } else if (change.kind != MemberChange::Kind::kMove) {
    show_progress_of(environment, cluster, change.node);
  }
  const auto request = request_for(change);
  at_leader(environment, cluster, deadline,
            [&](Attempts attempts) { cluster.demand(request.first, attempts); });
  environment.print(fmt::format("node {} {}\n", change.node, request.second));
  warn_of_few_voters(environment, members, change.node);
  return 0;
}

int transfer_leadership(Environment& environment, Cluster& cluster, std::uint64_t target,
                        Duration timeout) {
  // How long to wait for a new leader. A short wait is enough, because the old leader abandons a
  // failed transfer after an election timeout.
  constexpr auto kPatience = 3s;
  const Instant deadline = environment.now() + timeout;
  const std::uint64_t old_leader =
      at_leader(environment, cluster, deadline, [&](Attempts attempts) {
        return cluster.run(attempts,
                           [](const Cluster::Node& node) { return node.status.number("id"); });
      });
  if (target == old_leader) {
    environment.print(fmt::format("node {} leads already\n", target));
    return 0;
  }
  Words request{"RAFT", "TRANSFER"};
  if (target != 0) request.push_back(std::to_string(target));
  at_leader(environment, cluster, deadline,
            [&](Attempts attempts) { cluster.demand(request, attempts); });
  std::uint64_t leader = old_leader;
  for (const Instant end = environment.now() + stretched(kPatience);
       leader == old_leader && environment.now() < end; environment.pause(10ms)) {
    const resp::Value status =
        cluster.demand({"RAFT", "STATUS"}, {Choice::kAny, stretched(kPatience)});
    if (const std::uint64_t known = Fields::of_pairs(status).number("leader")) leader = known;
  }
  if (leader == old_leader || (target != 0 && leader != target)) {
    throw Failure(fmt::format("leadership was not transferred as asked: node {} leads", leader));
  }
  environment.print(fmt::format("node {} leads\n", leader));
  return 0;
}

int make_snapshots(Environment& environment, const std::vector<Cluster*>& shards,
                   Duration timeout) {
  int exit_code = 0;
  bool is_login_refused = false;
  for (Cluster* cluster : shards) {
    for (const Address& address : cluster->group().addresses()) {
      try {
        Link link = cluster->open(address).link;
        link.demand({"RAFT", "SNAPSHOT"}, timeout);
        const Fields status = Fields::of_pairs(link.demand({"RAFT", "STATUS"}));
        const std::uint64_t index = status.number("snapshot_index");
        environment.print(
            fmt::format("{}node {}: {}\n", shard_label(shards, *cluster), status.number("id"),
                        index == 0 ? "no snapshot was made: it has not applied any log entry yet"
                                   : fmt::format("has a snapshot of the first {} entries", index)));
      } catch (const HasShards&) {
        throw;
      } catch (const Failure& failure) {
        environment.notice(failure.what());
        is_login_refused |= failure.error().refuses_login();
        exit_code = 1;
      }
    }
  }
  if (is_login_refused) environment.notice(kLoginAdvice);
  return exit_code;
}

}  // namespace holdfast::tools
