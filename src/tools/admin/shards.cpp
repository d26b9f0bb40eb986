#include "tools/admin/shards.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <ranges>

#include "tools/common/terminal.hpp"

namespace holdfast::tools {
namespace {

using client::ShardMap;
using Shard = ShardMap::Shard;

std::string slots_text(std::uint16_t first, std::uint16_t last) {
  return first == last ? std::to_string(first) : fmt::format("{}-{}", first, last);
}

// One command's view of the store, and its time.
class ShardedStore {
 public:
  ShardedStore(Environment& environment, Cluster& entry, Duration timeout)
      : environment_(environment), entry_(entry), deadline_(environment.now() + timeout) {}

  ShardMap look(Cluster& cluster) const {
    return ShardMap::of(cluster.demand({"SHARD", "STATUS"}, attempts()));
  }
  ShardMap look() const { return look(entry_); }
  // The read waits until the node has applied all earlier changes.
  ShardMap look_at_present() const {
    return entry_.run(attempts(), [](Cluster::Node& node) {
      node.link.demand({"SCRIPT", "EXISTS", "none"});
      return ShardMap::of(node.link.demand({"SHARD", "STATUS"}));
    });
  }
  // Nodes that have only just started need a moment to tell each other their ports.
  ShardMap look_when_connected(Cluster& cluster) const {
    const auto lacks_port = [](const Fields& node) { return node.text("shard_address").empty(); };
    for (const Instant end = environment_.now() + std::chrono::seconds(5);;) {
      ShardMap map = look(cluster);
      const auto own = std::ranges::find(map.shards, cluster.group().cluster(), &Shard::cluster);
      if (own == map.shards.end() || std::ranges::none_of(own->nodes, lacks_port) ||
          environment_.now() >= end)
        return map;
      environment_.pause(std::chrono::milliseconds(50));
    }
  }

  // Sends a command that may be repeated to any node of the shard.
  void demand(const Shard& shard, const Words& words) const {
    demand(Store(environment_, entry_, attempts()).at(shard.id), words);
  }
  void demand(Cluster& cluster, const Words& words) const {
    // A new cluster needs a moment to put its newest rules in force.
    for (int tries = 0; tries < 100; ++tries) {
      const resp::Value reply = cluster.call(words, attempts());
      if (error_in(reply) == nullptr) return;
      if (!is_error(reply, resp::ErrorCode::kNotInForce)) throw Failure(*error_in(reply));
      environment_.pause(std::chrono::milliseconds(30));
    }
    throw Failure("all nodes must run a version of Holdfast that has shards");
  }

  // Returns when the condition holds, and all nodes that are up know the same slots and catalog.
  // With `only`, the other shards may be down.
  template <class Condition>
  ShardMap await_agreement(const Condition& is_done, ShardId only = {}) const {
    for (StatusLine status(environment_);;) {
      const ShardMap map = look_at_present();
      const auto late = std::ranges::find_if(map.shards, [only](const Shard& shard) {
        return (!only || shard.id == only) && shard.cluster != 0 &&
               shard.fields.number("agrees") == 0;
      });
      if (late == map.shards.end() && is_done(map)) return map;
      const std::string waiting =
          late == map.shards.end()
              ? "the change has not reached all nodes"
              : fmt::format("shard {} is down, or is not connected to the others",
                            late->id.value());
      if (environment_.now() >= deadline_) {
        throw Failure(waiting +
                          ". The nodes' logs tell why. All shards need the same cluster "
                          "secret or certificates. This command may be repeated",
                      Failure::Kind::kUnknown);
      }
      if (status.is_due()) status.show("waiting: " + waiting);
      environment_.pause(std::chrono::milliseconds(20));
    }
  }
  ShardMap await_agreement() const {
    return await_agreement([](const ShardMap&) { return true; });
  }

  void move(const ShardMap& map, const std::vector<SlotMove>& moves) const {
    for (const SlotMove& move : moves) {
      for (const Shard& from : map.shards) {
        if (from.id == move.to || !from.has_any(move.first, move.last)) continue;
        demand(from, {"SHARD", "GIVE", std::to_string(move.first), std::to_string(move.last),
                      std::to_string(move.to.value())});
      }
      await_agreement([&](const ShardMap& now) {
        return std::ranges::any_of(now.find(move.to)->ranges, [&](const auto& range) {
          return range.first <= move.first && move.last <= range.second;
        });
      });
      environment_.print(fmt::format("shard {} has the slots {}\n", move.to.value(),
                                     slots_text(move.first, move.last)));
    }
  }

 private:
  Attempts attempts() const {
    return {.patience = std::max(deadline_ - environment_.now(), Duration())};
  }

  Environment& environment_;
  Cluster& entry_;
  Instant deadline_;
};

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
  return std::ranges::any_of(
      one.ranges, [&](const auto& range) { return other.has_any(range.first, range.second); });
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
void check_new_shard(const ShardMap& map, const Shard& added, bool rebalances) {
  if (added.id == kHomeShard) {
    throw Failure("that cluster is a shard 1. Start the new nodes with --shard " +
                  std::to_string(map.shards.back().id.value() + 1));
  }
  const Shard* known = map.find(added.id);
  if (known != nullptr && known->cluster == 0) return check_restored_shard(map, added);
  if (known == nullptr && added.is_restored_shard())
    throw Failure("that cluster was restored from a shard of another store");
  if (known != nullptr && known->cluster != added.cluster)
    throw Failure(fmt::format("the store has another shard {} already", added.id.value()));
  if (known != nullptr || (!rebalances && map.shards.size() > 1)) return;
  for (const Shard& shard : map.shards) {
    if (shard.fields.number("keys") == 0) continue;
    throw Failure(fmt::format(
        "shard {} has keys in database 0, and only empty slots can change their shard. Make a new "
        "store with all its shards, and copy the data into it",
        shard.id.value()));
  }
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
  for (const auto& [first, last] : shard.ranges)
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
  std::vector<std::string> ranges;
  ranges.reserve(shard.ranges.size());
  for (const auto& [first, last] : shard.ranges) ranges.push_back(slots_text(first, last));
  const bool is_known = shard.fields.number("leader") != 0;
  return fmt::format(kShardColumns, shard.id.value(), shard.slot_count(),
                     fmt::format("{} of {}", up, shard.nodes.size()), leader,
                     is_known ? shard.fields.text("keys") : "-",
                     is_known ? bytes_text(shard.fields.number("used_memory")) : "-",
                     fmt::join(ranges, ","));
}

}  // namespace

std::vector<SlotMove> plan_even_shares(const ShardMap& map) {
  // The shards that have the most keep the odd slots.
  std::vector<const Shard*> by_size;
  by_size.reserve(map.shards.size());
  for (const Shard& shard : map.shards) by_size.push_back(&shard);
  std::ranges::stable_sort(by_size, std::greater(), &Shard::slot_count);
  std::map<ShardId, std::size_t> missing;
  std::vector<std::uint16_t> spare;
  for (std::size_t rank = 0; const Shard* shard : by_size) {
    std::size_t share = (kSlotCount + by_size.size() - 1 - rank++) / by_size.size();
    for (const auto& [first, last] : shard->ranges) {
      for (std::uint16_t slot = first; slot <= last; ++slot)
        share > 0 ? void(--share) : spare.push_back(slot);
    }
    missing[shard->id] = share;
  }
  std::ranges::sort(spare);
  std::vector<SlotMove> moves;
  auto taker = missing.begin();
  for (const std::uint16_t slot : spare) {
    while (taker->second == 0) ++taker;
    --taker->second;
    if (moves.empty() || moves.back().to != taker->first || moves.back().last + 1 != slot)
      moves.push_back({slot, slot, taker->first});
    moves.back().last = slot;
  }
  return moves;
}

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

int add_shard(Environment& environment, Cluster& store, const std::vector<Address>& addresses,
              bool rebalances, Duration timeout) {
  const ShardedStore shards(environment, store, timeout);
  if (shards.look_when_connected(store).find(kHomeShard) == nullptr)
    throw Failure("--endpoints leads to a shard that was not added yet; name nodes of the store");
  const ShardMap before = shards.look_at_present();
  const Shard* home = before.find(kHomeShard);
  Cluster cluster(environment, {addresses, store.access()});
  cluster.accept_shards();
  const ShardMap its_own = shards.look_when_connected(cluster);
  const auto added = std::ranges::find(its_own.shards, cluster.group().cluster(), &Shard::cluster);
  if (added == its_own.shards.end()) throw Failure("that cluster does not describe its shard");
  check_new_shard(before, *added, rebalances);
  const Words meet_home = meeting_with(*home), meet_added = meeting_with(*added);
  shards.demand(cluster, meet_home);
  shards.demand(*home, meet_added);
  const ShardMap after = shards.await_agreement(
      [&](const ShardMap& now) {
        return now.find(added->id) != nullptr && now.find(added->id)->cluster != 0;
      },
      added->id);
  environment.print(fmt::format("shard {} belongs to the store\n", added->id.value()));
  if (before.find(added->id) == nullptr) spread_leader(cluster, *added);
  if (rebalances && !added->is_restored_shard()) shards.move(after, plan_even_shares(after));
  return 0;
}

int rebalance_shards(Environment& environment, Cluster& store, Duration timeout) {
  const ShardedStore shards(environment, store, timeout);
  const ShardMap map = shards.await_agreement();
  const std::vector<SlotMove> moves = plan_even_shares(map);
  if (moves.empty()) environment.print("each shard has its share of the slots\n");
  shards.move(map, moves);
  return 0;
}

int move_slots(Environment& environment, Cluster& store, SlotMove move, Duration timeout) {
  const ShardedStore shards(environment, store, timeout);
  const ShardMap map = shards.await_agreement();
  if (map.find(move.to) == nullptr)
    throw Failure(fmt::format("the store has no shard {}", move.to.value()));
  shards.move(map, {move});
  return 0;
}

}  // namespace holdfast::tools
