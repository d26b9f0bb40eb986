#include "tools/admin/newcomer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "kv/core/rules.hpp"
#include "tools/admin/visit.hpp"

namespace holdfast::tools {
namespace {

bool may_have_relays(Cluster& cluster) {
  return cluster.run({Choice::kAny}, [](const Cluster::Node& node) {
    return !kv::has(node.status.number("rules"), kv::feature::kForwarding);
  });
}

// Returns the members whose health::Facts are known, or none if no node answers.
std::vector<health::Member> members_with_facts(Cluster& cluster) {
  for (const Address& address : std::vector(cluster.group().addresses())) {
    Testimony view = ask_for_view(cluster, address);
    if (!view) continue;
    std::erase_if(view->members, [](const health::Member& member) { return !member.facts; });
    return std::move(view->members);
  }
  return {};
}

}  // namespace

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

// Rejects a mix of release 0.4.0 with 0.6.0 or later, because their shards forward requests in
// incompatible ways. Release 0.5.0 works with either; see node::StoreRules.
void Newcomer::check_versions(Cluster& store) {
  if (!may_have_relays(store) && !may_have_relays(cluster())) return;
  std::string relaying;
  bool has_later_node = false;
  for (Cluster* asked : {&store, &cluster()}) {
    for (const health::Member& member : members_with_facts(*asked)) {
      const std::string& build = member.facts.value().build;
      if (build.starts_with("0.4.")) {
        relaying = member.address;
      } else if (!build.starts_with("0.5.")) {
        has_later_node = true;
      }
    }
  }
  if (relaying.empty() || !has_later_node) return;
  throw Failure(
      fmt::format("the node at {} runs 0.4.0, whose shards can't work with those of 0.6.0 or "
                  "later. Upgrade it first. The store is unchanged",
                  relaying));
}

// Waits until the new cluster has had an answer from the shard `other`, according to SHARD STATUS.
// Release 0.4.0 lacks the field `answered`, so an answer is assumed there.
void Newcomer::await_answer_of(ShardId other) {
  shards_.await([&]() -> std::string {
    const client::ShardMap map = look();
    const ListedShard* known = map.find(other);
    if (known != nullptr && known->fields.maybe_number("answered").value_or(1) != 0) return "";
    return fmt::format(
        "the new cluster can't connect to the peer ports of shard {}. The nodes' logs tell why. "
        "All shards need the same cluster secret or certificates. The store is unchanged",
        other.value());
  });
}

}  // namespace holdfast::tools
