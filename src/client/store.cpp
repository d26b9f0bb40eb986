#include "client/store.hpp"

#include <utility>

namespace holdfast::client {
namespace {

ShardMap ask_for_map(Cluster& entry, Attempts attempts) {
  entry.accept_shards();
  return ShardMap::of(entry.demand({"SHARD", "STATUS"}, attempts));
}

}  // namespace

Store::Store(Environment& environment, Cluster& entry, Attempts attempts)
    : Store(environment, entry, ask_for_map(entry, attempts)) {}

Store::Store(Environment& environment, Cluster& entry, ShardMap map) : map_(std::move(map)) {
  std::size_t slots = 0;
  for (const ShardMap::Shard& shard : map_.shards) {
    slots += shard.slots.size();
    const std::vector<Address> addresses = shard.client_addresses();
    // `entry` is the cluster that the user has named. For that shard, keep the user's addresses
    // instead of the map's, because they are known to work from this machine.
    const bool is_entry = shard.cluster == entry.group().cluster();
    if (!is_entry && addresses.empty()) continue;
    Group group = is_entry ? entry.group() : Group(addresses);
    group.pin(shard.cluster);
    group.consider_those_of(entry.group());
    group.accepts_shards = true;
    group.shard = shard.id;
    clusters_.try_emplace(shard.id, environment, std::move(group), entry.access());
  }
  if (slots != kSlotCount || map_.find(kHomeShard) == nullptr)
    throw Failure("--endpoints leads to a shard that was not added yet; name nodes of the store");
}

Cluster& Store::at(ShardId shard) {
  const auto found = clusters_.find(shard);
  if (found != clusters_.end()) return found->second;
  throw Failure("shard " + std::to_string(shard.value()) + " waits for `holdfast shard add`");
}

}  // namespace holdfast::client
