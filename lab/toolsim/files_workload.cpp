// Repeatedly deletes the files of running nodes, often those of a leader. The simulated clients
// check that no write is lost. Process checks that a node soon stops reporting writes as durable
// once its log is deleted.

#include <algorithm>

#include "toolsim/workloads.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

// A cluster needs three nodes to survive the loss of one.
void prepare_for_deletions(Plan& plan, Rng&) {
  plan.nodes = std::max<std::size_t>(plan.nodes, 3);
}

void delete_files_of_nodes(World& world) {
  for (Rng rng = world.rng().fork(); world.has_faults();) {
    const ShardId shard = world.any_shard();
    const std::vector<NodeId>& nodes = world.cluster(shard).nodes();
    const auto leader = std::ranges::find(nodes, world.cluster(shard).leader());
    Fault fault{.kind = FaultKind::kFilesDeleted, .lasts = rng.between(1s, 4s), .draw = rng.seed()};
    if (leader != nodes.end() && rng.chance(0.5)) {
      // The fault hits the node at index `draw % nodes.size()`, so adjust `draw` to select the
      // leader.
      fault.draw += static_cast<std::uint64_t>(leader - nodes.begin()) - fault.draw % nodes.size();
    }
    world.strike(shard, fault);
    world.run_for(fault.lasts + rng.between(500ms, 1500ms));
  }
}

}  // namespace

const Workload kFilesWorkload{
    .name = "files", .run = delete_files_of_nodes, .prepare = prepare_for_deletions};

}  // namespace holdfast::sim
