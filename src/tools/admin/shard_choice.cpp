#include "tools/admin/shard_choice.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <deque>
#include <map>
#include <ranges>
#include <set>

namespace holdfast::tools {
namespace {

using EndpointsByShard = std::map<ShardId, std::vector<Address>>;

// Asks a node for its shard's number. Returns zero if the node does not answer, or belongs to no
// shard of this store.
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

// Groups the endpoints by shard. Endpoints of an unknown shard go under ShardId zero. An endpoint
// is first looked up in `map`, which works even if its node is down. If `map` lacks the endpoint (a
// learner, or an alias of an address), the node itself is asked.
EndpointsByShard sort_endpoints(Environment& environment, Cluster& entry, ShardId first,
                                const client::ShardMap& map) {
  EndpointsByShard sorted;
  for (const Address& address : entry.group().addresses()) {
    if (!entry.group().is_given(address)) continue;
    if (address == entry.group().target()) {
      sorted[first].push_back(address);
      continue;
    }
    const client::ShardMap::Shard* listed = map.shard_at(address);
    const ShardId shard = listed != nullptr
                              ? listed->id
                              : ask_for_shard(environment, {{address}, entry.access()}, map);
    sorted[shard].push_back(address);
  }
  return sorted;
}

client::Group group_of_shard(ShardId shard, std::vector<Address> addresses, bool prefers_endpoints,
                             const client::ShardMap& map) {
  const client::ShardMap::Shard* listed = map.find(shard);
  if (listed != nullptr && (addresses.empty() || !prefers_endpoints))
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

std::set<ShardId> choose_shards(ShardChoice choice, ShardId first,
                                const EndpointsByShard& endpoints, const client::ShardMap& map) {
  if (choice.named) return {choice.named};
  std::set<ShardId> shards{first};
  if (choice.of_several == ShardChoice::OfSeveral::kFirst) return shards;
  for (const ShardId shard : endpoints | std::views::keys) shards.insert(shard);
  const bool has_unknown = shards.erase(ShardId()) > 0;
  const bool takes_each = choice.of_several == ShardChoice::OfSeveral::kEach;
  // An endpoint's shard can be unknown because its node is down and `map` lists the node under
  // another address. Any shard with a node down could be the endpoint's, so choose all of them.
  const auto is_down = [](const Fields& node) { return node.number("connected") == 0; };
  if (has_unknown && takes_each && !choice.prefers_endpoints) {
    for (const client::ShardMap::Shard& shard : map.shards) {
      if (std::ranges::any_of(shard.nodes, is_down)) shards.insert(shard.id);
    }
  }
  if (shards.size() == 1 || takes_each) return shards;
  throw Failure(fmt::format("--endpoints leads to the shards {}, and each numbers its own nodes. "
                            "Say with --shard which one is meant",
                            fmt::join(shards | std::views::transform(&ShardId::value), ", ")),
                Failure::Kind::kUsage);
}

}  // namespace

int run_on_shards(Environment& environment, Cluster& entry, ShardChoice choice, Duration timeout,
                  const std::function<int(const std::vector<Cluster*>&, Duration)>& command) {
  const auto time_left = [&environment, end = environment.now() + timeout] {
    return std::max(end - environment.now(), Duration());
  };
  try {
    entry.accept_shards(false);
    if (!choice.named) return command({&entry}, timeout);
  } catch (const HasShards&) {
    entry.while_waiting({});
  }
  entry.accept_shards();
  // `map` is empty if the user lacks the permission for SHARD STATUS.
  const auto map =
      client::ShardMap::of(entry.call({"SHARD", "STATUS"}, {Choice::kAny, time_left()}));
  const ShardId first = entry.shard_of(entry.take_node().value());
  EndpointsByShard endpoints = sort_endpoints(environment, entry, first, map);
  const std::set<ShardId> chosen = choose_shards(choice, first, endpoints, map);
  if (!choice.named) std::ranges::copy(endpoints[ShardId()], std::back_inserter(endpoints[first]));
  std::deque<Cluster> clusters;
  std::vector<Cluster*> shards;
  for (const ShardId shard : chosen) {
    client::Group group =
        shard == first && !choice.prefers_endpoints
            ? entry.group()
            : group_of_shard(shard, endpoints[shard], choice.prefers_endpoints, map);
    if (chosen.size() > 1) group.shard = shard;
    shards.push_back(&clusters.emplace_back(environment, std::move(group), entry.access()));
    environment.notice(fmt::format("this concerns shard {}", shard.value()));
  }
  return command(shards, time_left());
}

std::string shard_label(const std::vector<Cluster*>& shards, const Cluster& shard) {
  return shards.size() == 1 ? "" : fmt::format("shard {}: ", shard.shard().value());
}

}  // namespace holdfast::tools
