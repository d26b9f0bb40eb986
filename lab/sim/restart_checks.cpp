#include "sim/restart_checks.hpp"

#include "sim/talk.hpp"

namespace holdfast::sim {

using namespace std::chrono_literals;

void check_new_user_after_restart(World& world) {
  Cluster& cluster = world.cluster(world.any_shard());
  const NodeId node = cluster.any_node(world.rng()).node;
  const raft::Membership members = cluster.membership();
  if (!members.contains(node) || !members.has_quorum([&](NodeId id) { return id != node; })) return;
  // Pause the node, so that it misses the ACL SETUSER. A crash would not ensure that, because the
  // simulated service manager might restart the node too early.
  cluster.pause(node);
  world.insist({"ACL", "SETUSER", "newcomer", "on", ">secret", "~*", "+@all"});
  cluster.crash(node, false);
  cluster.start(node);
  Talk talk({&cluster, node});
  if (talk.ask({{"AUTH", "newcomer", "secret"}}))
    world.counters().add("restarted nodes that know a new user");
  if (talk.error().starts_with("WRONGPASS"))
    throw World::Violation("a restarted node refuses a user whose creation was acknowledged");
}

void check_replies_at_stop(World& world) {
  constexpr std::size_t kWrites = 3;
  const client::Words write{"INCR", "stopping"};
  Cluster& owner = world.cluster(world.moves().owner_of(write[1]));
  Talk talk(world.cluster(world.other_than(owner.shard())).any_node(world.rng()));
  if (!talk.ask({write}) || !owner.leader()) return;
  const Endpoint victim =
      world.rng().chance(0.5) ? talk.endpoint() : Endpoint{&owner, owner.leader()};
  for (const NodeId node : owner.nodes())
    owner.process(node).set_disk_speed({.sync_min = 30ms, .sync_max = 60ms});
  talk.send(Talk::Commands(kWrites, write));
  world.run_for(20ms);
  victim.cluster->process(victim.node).input([](Program& program) {
    program.node()->stop("SIGTERM");
  });
  for (std::size_t left = kWrites; left > 0; --left) {
    const auto reply = talk.receive(10s);
    if (reply && !client::is_error(*reply, resp::ErrorCode::kUnknownOutcome)) continue;
    throw World::Violation("a node has stopped in order without answering a write");
  }
  world.counters().add("stops with replies under way");
}

}  // namespace holdfast::sim
