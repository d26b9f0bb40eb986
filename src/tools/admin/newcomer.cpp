#include "tools/admin/newcomer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace holdfast::tools {

Words meeting_with(const ListedShard& shard) {
  Words words{"SHARD", "MEET", std::to_string(shard.id.value()), shard.fields.text("cluster"),
              shard.fields.text("origin")};
  for (const Fields& node : shard.nodes) {
    if (node.text("shard_address").empty()) {
      throw Failure(fmt::format("node {} of shard {} is down, or has no --shard-listen",
                                node.number("id"), shard.id.value()));
    }
    words.insert(words.end(), {node.text("id"), node.text("peer_address"),
                               node.text("client_address"), node.text("shard_address")});
  }
  return words;
}

Newcomer::Newcomer(Environment& environment, const ShardedStore& shards, const Endpoints& endpoints,
                   const OtherLogin& login)
    : environment_(environment), shards_(shards) {
  client::Access access = endpoints.access;
  if (!login.password.empty())
    other_access_ = std::exchange(access, {login.user, login.password, access.tls});
  cluster_.emplace(environment, Endpoints{endpoints.addresses, access}).accept_shards();
  with_login([this] { map_ = shards_.look_when_connected(*cluster_); });
  shard_.id = cluster_->shard();
  shard_.cluster = cluster_->group().cluster();
  const auto own = std::ranges::find(map_.shards, shard_.cluster, &ListedShard::cluster);
  if (own != map_.shards.end()) shard_ = *own;
}

void Newcomer::with_login(const std::function<void()>& work) {
  for (bool may_switch = other_access_.has_value();; may_switch = false) {
    try {
      return work();
    } catch (const Failure& failure) {
      if (!failure.error().refuses_login()) throw;
      if (!may_switch) {
        throw Failure(
            fmt::format("the new cluster refuses the login ({}). If it has the users of a "
                        "backup, write its address as redis://USER:PASSWORD@HOST:PORT",
                        failure.what()));
      }
    }
    client::Group group = cluster_->group();
    client::Access next = std::exchange(*other_access_, cluster_->access());
    cluster_.emplace(environment_, std::move(group), std::move(next));
  }
}

client::ShardMap Newcomer::look() {
  client::ShardMap map;
  with_login([&] { map = shards_.look(*cluster_); });
  return map;
}

resp::Value Newcomer::demand(const Words& words) {
  resp::Value reply;
  with_login([&] { reply = shards_.demand(*cluster_, words); });
  return reply;
}

void Newcomer::check_loyalty(const ListedShard& home) const {
  if (is_stopped_as(shard_, kv::StopReason::kReplaced)) {
    throw Failure(
        "that cluster was replaced. To use its data, save a node's folder with `holdfast backup "
        "--data`, and restore that");
  }
  const ListedShard* followed = map_.find(kHomeShard);
  if (shard_.id == kHomeShard || followed == nullptr || followed->cluster == 0 ||
      followed->cluster == home.cluster)
    return;
  if (was_removed())
    throw Failure("that cluster was removed from a store. Start it with empty folders");
  throw Failure(
      "that cluster belongs to a store whose shard 1 is another cluster already. If that shard 1 "
      "is "
      "lost, see `holdfast shard replace`");
}

// Waits until the new cluster has had an answer from the shard `other`, according to SHARD STATUS.
void Newcomer::await_answer_of(ShardId other) {
  shards_.await([&]() -> std::string {
    const client::ShardMap map = look();
    const ListedShard* known = map.find(other);
    if (known != nullptr && known->fields.number("answered") != 0) return "";
    return fmt::format(
        "the new cluster can't connect to the peer ports of shard {}. The nodes' logs tell why. "
        "All shards need the same cluster secret or certificates. The store is unchanged",
        other.value());
  });
}

}  // namespace holdfast::tools
