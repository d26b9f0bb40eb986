#include "sim/shard_operator.hpp"

#include <algorithm>

#include "kv/state/scripts.hpp"
#include "tools/admin/shards.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

constexpr Duration kShardToolTimeout = 20s;

void cancel_all_moves(World& world) {
  world.tools().run("shard cancel", Tools::on_store([](auto& environment, auto& store) {
                      return tools::cancel_moves(environment, store, kShardToolTimeout);
                    }));
}

void rebalance_store(World& world) {
  world.tools().run("shard rebalance", Tools::on_store([](auto& environment, auto& store) {
                      return tools::rebalance_shards(environment, store,
                                                     {.timeout = kShardToolTimeout});
                    }));
}

void remove_last_shard(World& world) {
  const ShardId last = world.shards().back();
  world.note_leaving(last);
  const auto command = Tools::on_store([last](auto& environment, auto& store) {
    return tools::remove_shard(environment, store, last, {.timeout = kShardToolTimeout});
  });
  for (;; world.run_for(100ms)) {
    const bool is_calm = !world.has_faults();
    if (is_calm) world.await_turn();
    const ToolProcess& tool = world.tools().run("shard remove", command);
    if (is_calm) world.tools().demand_moves("shard remove", tool);
    if (tool.has_succeeded()) return world.retire(last);
  }
}

void remove_and_add_back(World& world) {
  Cluster& last = world.cluster(world.shards().back());
  remove_last_shard(world);
  world.run_for(world.rng().between(0ms, 300ms));
  if (world.has_faults()) world.add_shard(last, true);
}

// Performs one random operator action. With `has_small_memory`, it does not choose to remove a
// shard, because that shard's keys might not fit into the others.
void change_shards(World& world) {
  if (world.plan().regrows) return remove_and_add_back(world);
  const std::uint64_t draw = world.rng().below(60);
  const std::vector<std::string>& keys = world.moves().moving_keys();
  if (draw == 0 && !world.plan().has_small_memory) return remove_last_shard(world);
  if (draw < 4) return cancel_all_moves(world);
  if (draw < 7) return rebalance_store(world);
  world.moves().move(keys.empty() ? key_of('k', 0) : world.rng().pick(keys));
}

void check_agreement_of_shards(World& world) {
  const auto summary_of = [&](ShardId shard) {
    const kv::StateMachine& state = *world.newest_state(shard);
    return std::tuple(state.shards().slots, state.shards().groups, state.shards().catalog_version,
                      state.scripts().libraries, state.kept_scripts().digest_of_loaded());
  };
  const auto agrees = [&](ShardId shard) {
    return world.newest_state(shard) != nullptr && summary_of(shard) == summary_of(kHomeShard);
  };
  world.await([&] { return std::ranges::all_of(world.shards(), agrees); },
              "the shards did not agree on their slots, catalog and scripts in time");
}

}  // namespace

void operate_shards(World& world) {
  const Plan& plan = world.plan();
  for (std::uint64_t number = world.shards().size() + 1; number <= plan.shards; ++number) {
    world.run_for(world.rng().between(0ms, 1s));
    world.add_shard(world.planned_cluster(ShardId(number)), true);
  }
  while (world.has_faults() && world.shards().size() > 1) {
    change_shards(world);
    world.run_for(world.rng().between(1ms, 400ms));
  }
  world.await_turn();
  // A move may legitimately be stuck if memory is short or the clocks are years apart. In such
  // runs, cancel the moves, because await_end() would time out.
  if (plan.has_small_memory || world.keys_may_expire_early()) cancel_all_moves(world);
  world.moves().await_end();
  check_agreement_of_shards(world);
}

}  // namespace holdfast::sim
