// `holdfast member accept-loss`; see docs/internals/put-back.md.

#include <fmt/format.h>

#include <algorithm>

#include "tools/admin/admin.hpp"
#include "tools/admin/sharded_store.hpp"
#include "tools/admin/shards.hpp"

namespace holdfast::tools {
namespace {

// Each member decides for itself whether the cluster waits because of its disk. Returns whether any
// has accepted the loss.
bool ask_members_to_accept(Environment& environment, Cluster& cluster, Duration timeout) {
  bool is_accepted = false;
  for (const Fields& member :
       Fields::of_rows(cluster.demand({"RAFT", "MEMBERS"}, {Choice::kAny, timeout}))) {
    const auto address = cluster.group().address_of(member.number("id"));
    if (!address || member.number("connected") == 0) continue;
    Link link = cluster.open(*address, false).link;
    if (link.demand({"RAFT", "ACCEPTLOSS"}) != resp::Value{std::int64_t{1}}) continue;
    environment.print(fmt::format("node {}: the loss is accepted\n", member.number("id")));
    is_accepted = true;
  }
  return is_accepted;
}

// Waits until the cluster answers a read. A shard stops instead if other shards have heard of the
// lost writes. In that case, returns the shard map.
std::optional<client::ShardMap> await_service(const ShardedStore& store, Cluster& cluster) {
  std::optional<client::ShardMap> of_stopped;
  store.await([&]() -> std::string {
    try {
      cluster.demand({"SCRIPT", "EXISTS", "none"}, {Choice::kAny, {}});
      return "";
    } catch (const LinkLost& lost) {
      client::ShardMap map = store.look();
      const ListedShard* own = map.find(cluster.shard());
      if (own == nullptr || !is_stopped_as(*own, kv::StopReason::kPutBack)) return lost.what();
      of_stopped = std::move(map);
      return "";
    }
  });
  return of_stopped;
}

void resume_shard(Environment& environment, Cluster& shard, const client::ShardMap& map,
                  Duration timeout) {
  Endpoints others{{}, shard.access()};
  for (const ListedShard& other : map.shards) {
    if (other.id != shard.shard())
      std::ranges::copy(other.client_addresses(), std::back_inserter(others.addresses));
  }
  if (others.addresses.empty()) throw Failure("the shard has stopped, and knows no other shard");
  Cluster store(environment, others);
  store.accept_shards();
  replace_shard(environment, store, {.addresses = {shard.group().target()}, .accepts_loss = true},
                timeout);
}

}  // namespace

int accept_loss(Environment& environment, Cluster& cluster, Duration timeout) {
  const ShardedStore store(environment, cluster, timeout);
  if (!ask_members_to_accept(environment, cluster, timeout)) {
    throw Failure(
        "not done: the cluster does not wait because of a disk that was put back. `holdfast "
        "doctor` says what is wrong");
  }
  after_first_change([&] {
    if (const auto map = await_service(store, cluster))
      resume_shard(environment, cluster, *map, timeout);
  });
  return 0;
}

}  // namespace holdfast::tools
