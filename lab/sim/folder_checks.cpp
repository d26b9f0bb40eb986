#include "sim/folder_checks.hpp"

#include <set>

#include "base/version.hpp"
#include "health/serving.hpp"
#include "sim/talk.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

constexpr const char* kFolderKey = "folders";

bool passes_servez(Endpoint at) {
  const health::View view = at.cluster->process(at.node).program()->node()->sample().view;
  return health::is_ready(health::readiness_for_clients(view));
}

// Returns an empty text if the command succeeds.
std::string failure_at(Endpoint at, const client::Words& words) {
  Talk talk(at);
  if (talk.ask({words})) return {};
  return talk.error().empty() ? "no reply" : talk.error();
}

void check_probe_of(World& world, Endpoint follower, Endpoint leader) {
  constexpr int kRounds = 12;
  for (int round = 0; round < kRounds; ++round) {
    world.run_for(200ms);
    Talk(leader).ask({{"RPUSH", kFolderKey, "job"}});
    if (!failure_at(follower, {"LLEN", kFolderKey}).starts_with("MISCONF")) continue;
    if (passes_servez(follower)) throw World::Violation("a node refuses reads, but passes /servez");
    world.counters().add("probes of nodes that refuse reads");
  }
}

void check_that_reads_go_on(World& world, Endpoint leader) {
  // One of these writes is under way when the nodes notice the loss.
  Talk writer(leader);
  for (const Instant end = world.now() + 2s; world.now() < end; world.run_for(50ms))
    writer.send({{"LPOP", kFolderKey}});
  world.run_for(world.plan().replica.raft.commit_stall_max + 2s);
  if (const std::string failure = failure_at(leader, {"LLEN", kFolderKey}); !failure.empty())
    throw World::Violation("deleted folders have ended the reads: " + failure);
  if (!passes_servez(leader)) throw World::Violation("a node answers reads, but fails /servez");
  const std::string refusal = failure_at(leader, {"LPOP", kFolderKey});
  if (!refusal.contains("are gone"))
    throw World::Violation("a refusal does not name the deleted folders: " + refusal);
  world.counters().add("quorums whose folders were deleted");
}

}  // namespace

void check_deleted_folders(World& world) {
  Cluster& cluster = world.cluster(world.moves().owner_of(kFolderKey));
  const Endpoint leader{&cluster, cluster.leader()};
  if (!leader.node || !are_served(cluster.state_of(leader.node)->rules())) return;
  const raft::Membership members = cluster.membership();
  const Term term = cluster.process(leader.node).program()->core().term();

  std::set<NodeId> deleted{world.rng().pick(members.members).id};
  const auto has_quorum = [&] {
    return members.has_quorum([&](NodeId node) { return !deleted.contains(node); });
  };
  if (const NodeId first = *deleted.begin(); first != leader.node && has_quorum()) {
    cluster.delete_folder(first, world.rng());
    check_probe_of(world, {&cluster, first}, leader);
  }
  if (!Talk(leader).ask({{"RPUSH", kFolderKey, "job"}}) || cluster.membership() != members ||
      cluster.process(leader.node).program()->core().term() != term)
    return;
  while (has_quorum() || world.rng().chance(0.3))
    deleted.insert(world.rng().pick(members.members).id);
  for (const NodeId node : deleted) cluster.delete_folder(node, world.rng());
  check_that_reads_go_on(world, leader);
}

}  // namespace holdfast::sim
