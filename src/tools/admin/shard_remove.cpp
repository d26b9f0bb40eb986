// `holdfast shard remove`.

#include <fmt/format.h>

#include "tools/admin/move_progress.hpp"
#include "tools/admin/sharded_store.hpp"
#include "tools/admin/shards.hpp"

namespace holdfast::tools {
namespace {

// Whether a shard removal needs the acknowledgement of `shard`. A non-home shard is exempt if it is
// down and owns no slots, because it can't send a slot to the leaving shard.
bool takes_part_in_removal(const ListedShard& shard) {
  return shard.id == kHomeShard || !shard.slots.empty() || is_serving(shard);
}

std::string obstacle_to_removal(const client::ShardMap& map, ShardId leaving) {
  const bool moves_slots = map.find(leaving) != nullptr && !map.find(leaving)->slots.empty();
  for (const ListedShard& shard : map.shards) {
    if (is_serving(shard) || !(moves_slots || takes_part_in_removal(shard))) continue;
    return fmt::format(
        "shard {} is down, and has {} slots. Start it, or see `holdfast shard {}`. The store is "
        "unchanged",
        shard.id.value(), shard.slots.size(), takes_part_in_removal(shard) ? "replace" : "remove");
  }
  return "";
}

}  // namespace

// Removes a shard in three steps:
// 1. Moves all slots off `shard`.
// 2. Waits until all slot owners know the current plan of moves, so that none sends `shard` a slot.
// 3. Removes `shard` from the store.
int remove_shard(Environment& environment, Cluster& store, ShardId shard,
                 const MoveOptions& options) {
  if (shard == kHomeShard)
    throw Failure("shard 1 keeps the users, the functions and the other databases, and stays");
  ShardedStore shards(environment, store, options.timeout);
  client::ShardMap map = shards.look_from_member();
  std::vector<Fields> moves;
  shards.await([&] {
    map = shards.look_at_present(&moves);
    return map.find(shard) == nullptr ? "" : obstacle_to_removal(map, shard);
  });
  if (map.find(shard) == nullptr) {
    environment.print(fmt::format("the store has no shard {}\n", shard.value()));
    return 0;
  }
  if (options.is_dry_run || !map.find(shard)->slots.empty() ||
      !MoveProgress(moves).coming[shard].empty())
    drain_shard(environment, store, shard, options);
  if (options.is_dry_run) return 0;
  shards.note_progress();
  after_first_change([&] {
    shards.await_agreement([](const client::ShardMap&) { return true; }, takes_part_in_removal);
    shards.demand(kHomeShard, {"SHARD", "REMOVE", std::to_string(shard.value())});
    shards.await_agreement([&](const client::ShardMap& now) { return now.find(shard) == nullptr; },
                           takes_part_in_removal);
  });
  environment.print(fmt::format(
      "shard {} has left the store{}\n", shard.value(),
      is_serving(*map.find(shard)) ? ". Its nodes redirect clients until you stop them" : ""));
  return 0;
}

}  // namespace holdfast::tools
