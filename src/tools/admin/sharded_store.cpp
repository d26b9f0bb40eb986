#include "tools/admin/sharded_store.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/patience.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {

bool is_serving(const ListedShard& shard) {
  return shard.fields.number("leader") != 0 && !is_stopped(shard);
}

bool has_connected_node(const ListedShard& shard) {
  return std::ranges::any_of(shard.nodes,
                             [](const Fields& node) { return node.number("connected") != 0; });
}

void after_first_change(const std::function<void()>& steps) {
  try {
    steps();
  } catch (const Interrupted&) {
    throw;
  } catch (const Failure& failure) {
    if (failure.kind != Failure::Kind::kFailed) throw;
    throw Failure(std::string(failure.what()) + ". The change has begun, and is not complete",
                  Failure::Kind::kUnknown);
  }
}

client::ShardMap ShardedStore::look(Cluster& cluster) const {
  return ShardMap::of(cluster.demand({"SHARD", "STATUS"}, attempts()));
}

// Returns an up-to-date map of the shards. The SCRIPT EXISTS only serves to make the node catch up,
// because it is a linearizable read.
//
// During a restore, the node catches up too, but replies with an error. That error is ignored, so
// that `holdfast shard replace` can replace a shard that is lost during a restore.
client::ShardMap ShardedStore::look_at_present(std::vector<Fields>* moves) const {
  return entry_.run(attempts(), [moves](Cluster::Node& node) {
    const resp::Value read = node.link.call({"SCRIPT", "EXISTS", "none"});
    if (!read.is_error() || !error_in(read)->contains("a backup is being restored"))
      node.link.throw_if_error(read, "SCRIPT EXISTS");
    if (moves != nullptr) *moves = Fields::of_rows(node.link.demand({"SHARD", "MOVES"}));
    return ShardMap::of(node.link.demand({"SHARD", "STATUS"}));
  });
}

client::ShardMap ShardedStore::look_from_member(bool allows_unlisted) const {
  const auto own_in = [this](const ShardMap& map) {
    return std::ranges::find(map.shards, entry_.group().cluster(), &ListedShard::cluster);
  };
  const ShardMap first = look_when_connected(entry_);
  const ListedShard* home = first.find(kHomeShard);
  if (home == nullptr || home->cluster == 0)
    throw Failure("--endpoints leads to a shard that was not added yet; name nodes of the store");
  ShardMap map = look_at_present();
  const auto own = own_in(map);
  if (own == map.shards.end()) return map;
  const bool is_unlisted = is_stopped_as(*own, kv::StopReason::kUnlisted);
  if (is_stopped_as(*own, kv::StopReason::kReplaced) ||
      (is_unlisted && !(allows_unlisted && own->is_restored_shard()))) {
    throw Failure(
        fmt::format("--endpoints leads to a cluster that is not the store's shard {}; name nodes "
                    "of another shard, or see \"A shard that has stopped serving\" in "
                    "docs/disasters.md",
                    own->id.value()));
  }
  return map;
}

// The SCRIPT EXISTS only serves to wait: a starting node answers it once the node knows its shard.
// An error reply is ignored, because a shard that was not added yet refuses the command.
client::ShardMap ShardedStore::look_when_connected(Cluster& cluster) const {
  cluster.run(attempts(), [](Cluster::Node& node) {
    return node.link.call({"SCRIPT", "EXISTS", "none"});
  });
  const auto lacks_port = [](const Fields& node) { return node.text("shard_address").empty(); };
  for (const Instant end = environment_.now() + stretched(std::chrono::seconds(5));;) {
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

// Retries while the cluster answers that the command is not enabled yet (kNotInForce). A new
// cluster needs a moment to enable its newest features.
resp::Value ShardedStore::demand(Cluster& cluster, const Words& words) const {
  for (int tries = 0; tries < 100; ++tries) {
    resp::Value reply;
    try {
      reply = cluster.call(words, attempts());
    } catch (LinkLost& lost) {
      if (cluster.group().may_be_executed()) lost.kind = Failure::Kind::kUnknown;
      throw;
    }
    if (error_in(reply) == nullptr) return reply;
    if (!is_error(reply, resp::ErrorCode::kNotInForce))
      throw Failure(*error_in(reply), *error_in(reply));
    environment_.pause(std::chrono::milliseconds(30));
  }
  throw TooOld(client::old_rules_refusal());
}

client::ShardMap ShardedStore::await_agreement(const std::function<bool(const ShardMap&)>& is_done,
                                               const Selection& matters) const {
  ShardMap map;
  await([&]() -> std::string {
    map = look_at_present();
    for (const ListedShard& shard : map.shards) {
      if (shard.cluster != 0 && matters(shard) && shard.fields.number("agrees") == 0) {
        return fmt::format(
            "shard {} is down, or is not connected to the others. The nodes' logs tell why",
            shard.id.value());
      }
    }
    return is_done(map) ? "" : "the change has not reached all nodes";
  });
  return map;
}

void ShardedStore::await(const std::function<std::string()>& obstacle) const {
  for (StatusLine status(environment_);; environment_.pause(std::chrono::milliseconds(20))) {
    const std::string text = obstacle();
    if (text.empty()) return;
    if (is_overdue()) throw Failure(text);
    if (status.is_due()) status.show("waiting: " + text.substr(0, text.find(". ")));
  }
}

}  // namespace holdfast::tools
