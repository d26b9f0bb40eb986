#include "tools/admin/shards.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "health/store_checks.hpp"
#include "tools/admin/sharded_store.hpp"
#include "tools/admin/visit.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {
namespace {

using client::ShardMap;
using Shard = ShardMap::Shard;

Words meeting_with(const Shard& shard) {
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

bool overlap(const Shard& one, const Shard& other) {
  SlotSet rest = one.slots;
  rest.remove(other.slots);
  return rest != one.slots;
}

void check_restored_shard(const ShardMap& map, const Shard& added) {
  if (map.find(added.id)->fields.text("origin") != added.fields.text("origin")) {
    throw Failure(
        fmt::format("that cluster lacks the data of shard {0}. Make its folders with `holdfast "
                    "restore --shard {0}`",
                    added.id.value()));
  }
  for (const Shard& shard : map.shards) {
    if (shard.cluster == 0 || !overlap(shard, added)) continue;
    throw Failure(
        fmt::format("shards {} and {} own the same slots, so they are of different moments. "
                    "Restore all shards from one backup, or with the same --until",
                    shard.id.value(), added.id.value()));
  }
}

// The two meetings are separate writes, so whatever would refuse the second is checked first.
void check_new_shard(const ShardMap& map, const Shard& added) {
  if (added.id == kHomeShard) {
    throw Failure("that cluster is a shard 1. Start the new nodes with --shard " +
                  std::to_string(map.shards.back().id.value() + 1));
  }
  const Shard* known = map.find(added.id);
  if (known != nullptr && known->cluster == 0) return check_restored_shard(map, added);
  if (known == nullptr && added.is_restored_shard())
    throw Failure("that cluster was restored from a shard of another store");
  if (known != nullptr && known->cluster != added.cluster)
    throw Failure(
        fmt::format("the store has another shard {} already. If that is lost, see "
                    "`holdfast shard replace`",
                    added.id.value()));
}

void check_replacement(const ShardMap& map, const Shard& lost, const Shard& added,
                       bool accepts_loss) {
  const auto is_connected = [](const Fields& node) { return node.number("connected") != 0; };
  if (std::ranges::any_of(lost.nodes, is_connected))
    throw Failure(fmt::format("nodes of shard {} still run; stop them for good", lost.id.value()));
  if (added.is_restored_shard() && added.fields.text("origin") != lost.fields.text("origin"))
    throw Failure("that cluster was restored from a shard of another store");
  if (!added.is_restored_shard() && !accepts_loss) {
    throw Failure(
        fmt::format("that cluster lacks the data of shard {0}. Make its folders with "
                    "`holdfast restore --shard {0}`, or give the keys up with --accept-loss",
                    lost.id.value()));
  }
  meeting_with(*map.find(kHomeShard));
  meeting_with(added);
}

// Each node has the facts of all members.
void check_requests(Cluster& store, const Shard& home) {
  std::vector<Address> addresses = store.group().addresses();
  std::ranges::copy(home.client_addresses(), std::back_inserter(addresses));
  for (const Address& address : addresses) {
    const Testimony view = ask_for_view(store, address);
    if (!view) continue;
    const std::string spanning = health::spanning_requests(*view);
    if (spanning.empty()) return;
    throw Failure(spanning + " With --force, the shard is added all the same");
  }
  throw Failure("no node tells whether requests span slots; see `holdfast doctor`, or use --force");
}

// Each new cluster elects its first node, and shards often share their machines. The store works
// with any leader, so a failure is ignored.
void spread_leader(Cluster& cluster, const Shard& shard) {
  const Fields& node = shard.nodes[(shard.id.value() - 1) % shard.nodes.size()];
  if (node.number("id") == shard.fields.number("leader")) return;
  try {
    cluster.call({"RAFT", "TRANSFER", node.text("id")}, {Choice::kLeader, Duration()});
  } catch (const LinkLost&) {  // NOLINT(bugprone-empty-catch)
  }
}

boost::json::object shard_as_json(const Shard& shard) {
  boost::json::array ranges, nodes;
  for (const auto& [first, last] : shard.slots.spans())
    ranges.emplace_back(boost::json::array{first, last});
  for (const Fields& node : shard.nodes) {
    nodes.emplace_back(boost::json::object{{"id", node.number("id")},
                                           {"client_address", node.text("client_address")},
                                           {"shard_address", node.text("shard_address")},
                                           {"connected", node.number("connected") != 0}});
  }
  return {{"shard", shard.id.value()},
          {"cluster", shard.fields.text("cluster")},
          {"slots", std::move(ranges)},
          {"leader", shard.fields.number("leader")},
          {"keys", shard.fields.number("keys")},
          {"used_memory", shard.fields.number("used_memory")},
          {"nodes", std::move(nodes)}};
}

constexpr std::string_view kShardColumns = "{:<7}{:<7}{:<10}{:<24}{:>12}{:>10}  {}\n";

std::string shard_as_line(const Shard& shard) {
  std::string leader = shard.cluster == 0 ? "needs `shard add`" : "none";
  std::size_t up = 0;
  for (const Fields& node : shard.nodes) {
    up += node.number("connected");
    if (node.number("id") == shard.fields.number("leader")) leader = node.text("client_address");
  }
  const bool is_known = shard.fields.number("leader") != 0;
  return fmt::format(kShardColumns, shard.id.value(), shard.slots.size(),
                     fmt::format("{} of {}", up, shard.nodes.size()), leader,
                     is_known ? shard.fields.text("keys") : "-",
                     is_known ? bytes_text(shard.fields.number("used_memory")) : "-",
                     shard.slots.text());
}

// The cluster that is to become a shard.
struct Newcomer {
  Newcomer(Environment& environment, const ShardedStore& shards, Cluster& store,
           const std::vector<Address>& addresses)
      : cluster(environment, {addresses, store.access()}) {
    if (shards.look_when_connected(store).find(kHomeShard) == nullptr)
      throw Failure("--endpoints leads to a shard that was not added yet; name nodes of the store");
    cluster.accept_shards();
    const ShardMap map = shards.look_when_connected(cluster);
    const auto own = std::ranges::find(map.shards, cluster.group().cluster(), &Shard::cluster);
    if (own == map.shards.end())
      throw Failure("that cluster was removed from a store. Start it with empty folders");
    shard = *own;
  }

  void join(const ShardedStore& shards, const Shard& home) {
    const Words meet_home = meeting_with(home), meet_added = meeting_with(shard);
    shards.demand(cluster, meet_home);
    shards.demand(kHomeShard, meet_added);
    shards.await_agreement(
        [&](const ShardMap& now) {
          return now.find(shard.id) != nullptr && now.find(shard.id)->cluster == shard.cluster;
        },
        shard.id);
  }

  Cluster cluster;
  Shard shard;
};

}  // namespace

int show_shards(Environment& environment, Cluster& store, bool json, Duration timeout) {
  const ShardMap map = ShardedStore(environment, store, timeout).look();
  boost::json::array array;
  std::string table =
      fmt::format(kShardColumns, "SHARD", "SLOTS", "UP", "LEADER", "KEYS", "MEMORY", "RANGES");
  for (const Shard& shard : map.shards) {
    array.push_back(shard_as_json(shard));
    table += shard_as_line(shard);
  }
  environment.print(json ? boost::json::serialize(array) + "\n" : table);
  const auto has_leader = [](const Shard& shard) { return shard.fields.number("leader") != 0; };
  return std::ranges::all_of(map.shards, has_leader) ? 0 : 1;
}

int add_shard(Environment& environment, Cluster& store, const Addition& addition,
              const MoveOptions& options) {
  const ShardedStore shards(environment, store, options.timeout);
  Newcomer added(environment, shards, store, addition.addresses);
  const ShardMap before = shards.look_at_present();
  check_new_shard(before, added.shard);
  if (before.shards.size() == 1 && !addition.is_forced) check_requests(store, before.shards[0]);
  added.join(shards, *before.find(kHomeShard));
  environment.print(fmt::format("shard {} belongs to the store\n", added.shard.id.value()));
  if (before.find(added.shard.id) == nullptr) spread_leader(added.cluster, added.shard);
  const bool rebalances = addition.rebalances && !added.shard.is_restored_shard();
  return rebalances ? rebalance_shards(environment, store, options) : 0;
}

// The other shards must agree first, so that the catalog tells the new one of each slot that the
// lost one has given away.
int replace_shard(Environment& environment, Cluster& store, const std::vector<Address>& addresses,
                  bool accepts_loss, Duration timeout) {
  const ShardedStore shards(environment, store, timeout);
  Newcomer added(environment, shards, store, addresses);
  const ShardId id = added.shard.id;
  const ShardMap before = shards.look_at_present();
  const Shard* lost = before.find(id);
  if (id == kHomeShard) throw Failure("shard 1 can't be replaced alone; restore all shards");
  if (lost == nullptr) throw Failure(fmt::format("the store has no shard {}", id.value()));
  if (lost->cluster != added.shard.cluster) {
    check_replacement(before, *lost, added.shard, accepts_loss);
    shards.demand(kHomeShard, {"SHARD", "DETACH", std::to_string(id.value()),
                               added.shard.fields.text("origin")});
    shards.await_agreement(
        [&](const ShardMap& now) { return now.find(id) != nullptr && now.find(id)->cluster == 0; });
  }
  added.join(shards, *before.find(kHomeShard));
  if (accepts_loss) shards.demand(added.cluster, {"SHARD", "ACCEPT"});
  environment.print(fmt::format("shard {} is replaced\n", id.value()));
  for (const Fields& row : Fields::of_rows(shards.demand(added.cluster, {"SHARD", "MOVES"}))) {
    if (row.number("shard") != id.value() || row.number("lost_slots") == 0 || accepts_loss)
      continue;
    throw Failure(
        fmt::format("it has got {} slots after its backup. They stay down until you "
                    "repeat this command with --accept-loss",
                    row.number("lost_slots")));
  }
  return 0;
}

}  // namespace holdfast::tools
