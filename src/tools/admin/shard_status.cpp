// `holdfast shard status`.

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "health/checks.hpp"
#include "health/text.hpp"
#include "tools/admin/move_progress.hpp"
#include "tools/admin/sharded_store.hpp"
#include "tools/admin/shards.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {
namespace {

boost::json::array slots_as_json(const SlotSet& slots) {
  boost::json::array ranges;
  for (const auto& [first, last] : slots.spans())
    ranges.emplace_back(boost::json::array{first, last});
  return ranges;
}

boost::json::object shard_as_json(const ListedShard& shard, MoveProgress& moves) {
  boost::json::array nodes;
  for (const Fields& node : shard.nodes) {
    nodes.emplace_back(boost::json::object{{"id", node.number("id")},
                                           {"client_address", node.text("client_address")},
                                           {"shard_address", node.text("shard_address")},
                                           {"connected", node.number("connected") != 0}});
  }
  boost::json::object object{{"shard", shard.id.value()},
                             {"cluster", shard.fields.text("cluster")},
                             {"slots", slots_as_json(shard.slots)},
                             {"leader", shard.fields.number("leader")},
                             {"keys", shard.fields.number("keys")},
                             {"used_memory", shard.fields.number("used_memory")},
                             {"nodes", std::move(nodes)},
                             {"stopped", shard.fields.text("stopped")},
                             {"lost_slots", shard.fields.number("lost_slots")},
                             {"coming", slots_as_json(moves.coming[shard.id])},
                             {"left_bytes", moves.senders[shard.id].left_bytes},
                             {"left_seconds", (moves.senders[shard.id].left_ms + 999) / 1000}};
  if (shard.fields.number("data_tiering") != 0)
    object["data_bytes"] = shard.fields.number("data_bytes");
  return object;
}

constexpr std::string_view kShardColumns = "{:<7}{:<7}{:<10}{:<24}{:>12}{:>10}  {}\n";

std::string shard_as_line(const ListedShard& shard) {
  std::string leader = shard.cluster == 0 ? "needs `shard add`" : "none";
  std::size_t up = 0;
  for (const Fields& node : shard.nodes) {
    up += node.number("connected");
    if (node.number("id") == shard.fields.number("leader")) leader = node.text("client_address");
  }
  if (is_stopped(shard)) leader = "stopped";
  const bool is_known = shard.fields.number("leader") != 0;
  return fmt::format(kShardColumns, shard.id.value(), shard.slots.size(),
                     fmt::format("{} of {}", up, shard.nodes.size()), leader,
                     is_known ? shard.fields.text("keys") : "-",
                     is_known ? bytes_text(shard.fields.number("used_memory")) : "-",
                     shard.slots.text());
}

std::string tiered_data_of(const ListedShard& shard) {
  if (shard.fields.number("data_tiering") == 0 || shard.fields.number("leader") == 0) return "";
  return fmt::format("Shard {} has {} of data in memory and on disk.\n", shard.id.value(),
                     bytes_text(shard.fields.number("data_bytes")));
}

std::string losses_of(const ListedShard& shard) {
  if (is_stopped(shard)) {
    return fmt::format("Shard {} has stopped serving ({}); see `holdfast doctor`.\n",
                       shard.id.value(), shard.fields.text("stopped"));
  }
  if (shard.fields.number("lost_slots") == 0) return "";
  return fmt::format(
      "Shard {} lacks the keys of {} slots, which are down; see `holdfast shard replace "
      "--accept-loss`.\n",
      shard.id.value(), shard.fields.number("lost_slots"));
}

// Returns why the contacted shard does not serve, or an empty string. This needs RAFT HEALTH,
// because SHARD STATUS shows only whether a shard has a leader.
std::string refusal_of_entry(Cluster& store, Duration timeout) {
  const auto view =
      health::decode_view(text_in(store.call({"RAFT", "HEALTH", "RAW"}, {.patience = timeout})));
  if (!view || !view->own().raft.is_caught_up || view->own().obstacles.asks_shards ||
      health::serves(*view))
    return "";
  return health::as_text(health::survival(*view)) + "\n";
}

}  // namespace

int show_shards(Environment& environment, Cluster& store, bool json, Duration timeout) {
  const client::ShardMap map = ShardedStore(environment, store, timeout).look();
  // There are no moves to show if the user lacks the permission for SHARD MOVES.
  MoveProgress moves(Fields::of_rows(store.call({"SHARD", "MOVES"}, {.patience = timeout})));
  const std::string moving = moves.text();
  boost::json::array array;
  std::string table =
      fmt::format(kShardColumns, "SHARD", "SLOTS", "UP", "LEADER", "KEYS", "MEMORY", "RANGES");
  std::string losses;
  for (const ListedShard& shard : map.shards) {
    array.push_back(shard_as_json(shard, moves));
    table += shard_as_line(shard);
    losses += losses_of(shard);
  }
  for (const ListedShard& shard : map.shards) table += tiered_data_of(shard);
  if (losses.empty()) losses = refusal_of_entry(store, timeout);
  environment.print(json ? boost::json::serialize(array) + "\n" : table + losses + moving);
  return losses.empty() && std::ranges::all_of(map.shards, is_serving) ? 0 : 1;
}

}  // namespace holdfast::tools
