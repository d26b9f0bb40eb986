#include "tools/admin/sharded_store.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tools/common/terminal.hpp"

namespace holdfast::tools {

client::ShardMap ShardedStore::look(Cluster& cluster) const {
  return ShardMap::of(cluster.demand({"SHARD", "STATUS"}, attempts()));
}

// The read waits for the earlier changes.
client::ShardMap ShardedStore::look_at_present(std::vector<Fields>* moves) const {
  return entry_.run(attempts(), [moves](Cluster::Node& node) {
    node.link.demand({"SCRIPT", "EXISTS", "none"});
    if (moves != nullptr) *moves = Fields::of_rows(node.link.demand({"SHARD", "MOVES"}));
    return ShardMap::of(node.link.demand({"SHARD", "STATUS"}));
  });
}

client::ShardMap ShardedStore::look_when_connected(Cluster& cluster) const {
  const auto lacks_port = [](const Fields& node) { return node.text("shard_address").empty(); };
  for (const Instant end = environment_.now() + std::chrono::seconds(5);;) {
    ShardMap map = look(cluster);
    const auto own =
        std::ranges::find(map.shards, cluster.group().cluster(), &ShardMap::Shard::cluster);
    if (own == map.shards.end() || std::ranges::none_of(own->nodes, lacks_port) ||
        environment_.now() >= end)
      return map;
    environment_.pause(std::chrono::milliseconds(50));
  }
}

resp::Value ShardedStore::demand(ShardId shard, const Words& words) const {
  return demand(Store(environment_, entry_, attempts()).at(shard), words);
}

// A new cluster needs a moment to put its newest rules in force.
resp::Value ShardedStore::demand(Cluster& cluster, const Words& words) const {
  for (int tries = 0; tries < 100; ++tries) {
    resp::Value reply = cluster.call(words, attempts());
    if (error_in(reply) == nullptr) return reply;
    if (!is_error(reply, resp::ErrorCode::kNotInForce)) throw Failure(*error_in(reply));
    environment_.pause(std::chrono::milliseconds(30));
  }
  throw Failure("all nodes must run a version of Holdfast that has shards");
}

client::ShardMap ShardedStore::await_agreement(const std::function<bool(const ShardMap&)>& is_done,
                                               ShardId only) const {
  for (StatusLine status(environment_);;) {
    ShardMap map = look_at_present();
    const auto late = std::ranges::find_if(map.shards, [only](const ShardMap::Shard& shard) {
      return (!only || shard.id == only) && shard.cluster != 0 &&
             shard.fields.number("agrees") == 0;
    });
    if (late == map.shards.end() && is_done(map)) return map;
    const std::string waiting =
        late == map.shards.end()
            ? "the change has not reached all nodes"
            : fmt::format("shard {} is down, or is not connected to the others", late->id.value());
    if (is_overdue()) {
      throw Failure(waiting +
                        ". The nodes' logs tell why. All shards need the same cluster "
                        "secret or certificates. This command may be repeated",
                    Failure::Kind::kUnknown);
    }
    if (status.is_due()) status.show("waiting: " + waiting);
    environment_.pause(std::chrono::milliseconds(20));
  }
}

}  // namespace holdfast::tools
