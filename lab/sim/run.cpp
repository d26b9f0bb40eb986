#include "sim/run.hpp"

#include "base/check.hpp"
#include "sim/clients.hpp"
#include "sim/shard_operator.hpp"

namespace holdfast::sim {

namespace {

// This order is that of World::await_turn(). So the moves end first, and no other workload writes
// during the last checks of the clients.
void run_workloads(World& world, Clients& clients) {
  const Plan& plan = world.plan();
  std::vector<std::function<void()>> bodies;
  if (plan.shards > 1 && plan.has_moves) bodies.emplace_back([&] { operate_shards(world); });
  for (const Workload& workload : plan.workloads) {
    bodies.emplace_back([&] {
      workload.run(world);
      world.tools().wake_hung_node();
      world.counters().add("workload: " + std::string(workload.name));
    });
  }
  if (plan.has_clients) bodies.emplace_back([&] { clients.run(); });
  world.run_together(std::move(bodies));
}

}  // namespace

RunResult run(const Plan& plan, Observer* observer) {
  const ChecksThrow checks_throw;
  RunResult result;
  World world(plan, observer, result.counters);
  Clients clients(world);
  try {
    world.begin();
    world.schedule_faults();
    run_workloads(world, clients);
  } catch (const std::exception& broken) {
    result.violation = broken.what();
  }
  result.history = clients.finish();
  result.events = world.events().executed();
  result.hash = world.events().hash();
  result.ended_at = world.now();
  result.virtual_time = world.now() - Events::kStart;
  result.counters.merge(world.counters_of_clusters());
  result.counters.add("runs with shards", plan.shards > 1 ? 1 : 0);
  const bool has_put_back = result.counters.counts().contains("members: disk put back");
  result.counters.add("runs with disks put back or clocks that jump",
                      has_put_back || plan.has_clock_jumps ? 1 : 0);
  return result;
}

}  // namespace holdfast::sim
