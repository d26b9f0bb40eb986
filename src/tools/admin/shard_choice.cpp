#include "tools/admin/shard_choice.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <ranges>

namespace holdfast::tools {
namespace {

using EndpointsByShard = std::map<ShardId, std::vector<Address>>;

// Returns zero if the node does not answer, or belongs to no shard of this store.
ShardId ask_for_shard(Environment& environment, const Endpoints& node,
                      const client::ShardMap& map) {
  try {
    Cluster cluster(environment, node);
    cluster.accept_shards();
    cluster.open(node.addresses.front(), false);
    const client::ShardMap::Shard* listed = map.find(cluster.shard());
    const bool is_foreign = listed != nullptr && listed->cluster != cluster.group().cluster();
    return is_foreign ? ShardId() : cluster.shard();
  } catch (const LinkLost&) {
    return {};
  }
}

// The map knows nodes that are down, but neither learners nor other names of an address.
EndpointsByShard sort_endpoints(Environment& environment, Cluster& entry,
                                const client::ShardMap& map) {
  EndpointsByShard sorted;
  for (const Address& address : entry.group().addresses()) {
    if (!entry.group().is_given(address) || address == entry.group().target()) continue;
    const client::ShardMap::Shard* listed = map.shard_at(address);
    const ShardId shard = listed != nullptr
                              ? listed->id
                              : ask_for_shard(environment, {{address}, entry.access()}, map);
    if (shard) sorted[shard].push_back(address);
  }
  return sorted;
}

client::Group group_of_shard(ShardId shard, std::vector<Address> addresses,
                             const client::ShardMap& map) {
  const client::ShardMap::Shard* listed = map.find(shard);
  if (listed != nullptr)
    std::ranges::copy(listed->client_addresses(), std::back_inserter(addresses));
  if (addresses.empty()) {
    throw Failure(listed == nullptr && !map.shards.empty()
                      ? fmt::format("the store has no shard {}", shard.value())
                      : fmt::format("name a node of shard {} in --endpoints", shard.value()));
  }
  client::Group group(addresses);
  group.pin(listed == nullptr ? 0 : listed->cluster);
  group.accepts_shards = true;
  return group;
}

std::vector<ShardId> choose_shards(ShardChoice choice, ShardId first,
                                   const EndpointsByShard& endpoints) {
  if (choice.named) return {choice.named};
  std::vector<ShardId> shards{first};
  if (choice.of_several == ShardChoice::OfSeveral::kFirst) return shards;
  std::ranges::remove_copy(endpoints | std::views::keys, std::back_inserter(shards), first);
  if (shards.size() == 1 || choice.of_several == ShardChoice::OfSeveral::kEach) return shards;
  std::ranges::sort(shards);
  throw Failure(fmt::format("--endpoints leads to the shards {}, and each numbers its own nodes. "
                            "Say with --shard which one is meant",
                            fmt::join(shards | std::views::transform(&ShardId::value), ", ")),
                Failure::Kind::kUsage);
}

}  // namespace

int run_on_shard(Environment& environment, Cluster& entry, ShardChoice choice, Duration timeout,
                 const std::function<int(Cluster&, Duration)>& command) {
  const auto time_left = [&environment, end = environment.now() + timeout] {
    return std::max(end - environment.now(), Duration());
  };
  try {
    entry.accept_shards(false);
    if (!choice.named) return command(entry, timeout);
  } catch (const HasShards&) {
    entry.while_waiting({});
  }
  entry.accept_shards();
  // The map is empty if the user may not ask for it.
  const auto map =
      client::ShardMap::of(entry.call({"SHARD", "STATUS"}, {Choice::kAny, time_left()}));
  const ShardId first = entry.shard_of(entry.take_node().value());
  EndpointsByShard endpoints = sort_endpoints(environment, entry, map);
  for (const ShardId shard : choose_shards(choice, first, endpoints)) {
    Cluster cluster(environment,
                    shard == first ? entry.group() : group_of_shard(shard, endpoints[shard], map),
                    entry.access());
    environment.notice(fmt::format("this concerns shard {}", shard.value()));
    if (const int code = command(cluster, time_left()); code != 0) return code;
  }
  return 0;
}

}  // namespace holdfast::tools
