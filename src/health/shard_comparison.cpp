#include "health/shard_comparison.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <set>

#include "base/address.hpp"
#include "health/text.hpp"

namespace holdfast::health {

namespace {

using ShardsByValue = std::map<std::string, std::vector<std::uint64_t>>;

constexpr auto kSettingsOfOneShard = std::to_array<std::string_view>(
    {"memory-limit", "maxmemory", "heartbeat-interval", "election-timeout-min",
     "election-timeout-max", "sentinel-listen"});

// Returns "A on shard 1; B on shards 2 and 3".
std::string values_text(const ShardsByValue& values) {
  std::string text;
  for (const auto& [value, shards] : values)
    text += (text.empty() ? "" : "; ") + value + " on " + shards_text(shards);
  return text;
}

std::vector<std::string> setting_differences(const std::vector<ShardHealth>& shards,
                                             bool are_tolerated) {
  std::map<std::string_view, ShardsByValue> settings;
  for (const ShardHealth& shard : shards) {
    for (const auto& [name, value] : shard.settings) settings[name][value].push_back(shard.shard);
  }
  settings.erase("shard");
  std::vector<std::string> texts;
  for (const auto& [name, values] : settings) {
    if (values.size() > 1 && (std::ranges::count(kSettingsOfOneShard, name) > 0) == are_tolerated)
      texts.push_back(fmt::format("The setting {} differs: {}.", name, values_text(values)));
  }
  return texts;
}

void compare_builds(const std::vector<ShardHealth>& shards, std::vector<Problem>& found) {
  ShardsByValue builds;
  for (const ShardHealth& shard : shards) {
    if (!shard.build.empty()) builds[shard.build].push_back(shard.shard);
  }
  if (builds.size() < 2) return;
  found.push_back(
      Problem::warning("builds", "The shards run different builds: " + values_text(builds) + ".",
                       "Finish the upgrade: restart the remaining nodes with the new version."));
}

// The nodes that advertise the same address to clients.
struct Advertisers {
  std::set<std::string> nodes;
  std::set<std::uint64_t> shards;
  bool has_shard_port = false;
};

std::map<std::string, Advertisers> advertisers_in(const std::vector<ShardHealth>& shards) {
  std::map<std::string, Advertisers> all;
  for (const ShardHealth& shard : shards) {
    for (const ShardHealth::Node& node : shard.nodes) {
      if (!node.is_up) continue;
      for (const std::string& address : {node.address, node.shard_address}) {
        all[address].nodes.insert(fmt::format("node {} of shard {}", node.id.value(), shard.shard));
        all[address].shards.insert(shard.shard);
      }
      all[node.shard_address].has_shard_port = true;
    }
  }
  return all;
}

// Reports duplicate and loopback addresses. Duplicate client addresses within one shard are
// skipped, because that shard's own checks report them.
void compare_addresses(const std::vector<ShardHealth>& shards, std::vector<Problem>& found) {
  const char* advice =
      "Set --advertise and --advertise-shard to the addresses at which clients reach each node, "
      "and restart it.";
  std::set<std::uint64_t> local;
  bool has_remote = false;
  for (const auto& [text, advertisers] : advertisers_in(shards)) {
    const auto address = Address::parse(text);
    if (!address || address->is_wildcard()) continue;
    if (address->is_loopback()) local.insert(advertisers.shards.begin(), advertisers.shards.end());
    has_remote = has_remote || !address->is_loopback();
    if ((advertisers.has_shard_port ? advertisers.nodes.size() : advertisers.shards.size()) < 2)
      continue;
    found.push_back(
        Problem::warning("address",
                         fmt::format("Clients are told the same address, {}, for {}. So "
                                     "MOVED sends them to the wrong node, or in a circle.",
                                     text, fmt::join(advertisers.nodes, " and ")),
                         advice));
  }
  if (!has_remote || local.empty()) return;
  found.push_back(Problem::warning(
      "address",
      fmt::format("Clients are told loopback addresses for {}, which lead those on other "
                  "machines nowhere.",
                  shards_text(std::vector<std::uint64_t>(local.begin(), local.end()))),
      advice));
}

// Warns if nodes of several shards share a machine, and their memory limits add up to more than it
// has. Nodes share a machine if they have the same machine id, and the same host in their address.
// The id alone is not enough, because clones of a running VM have the same id.
void compare_memory(const std::vector<ShardHealth>& shards, std::vector<Problem>& found) {
  struct Machine {
    std::vector<std::uint64_t> shards;
    std::uint64_t bytes = 0;
    std::uint64_t promised_bytes = 0;
  };
  std::map<std::pair<std::string, std::uint64_t>, Machine> machines;
  for (const ShardHealth& shard : shards) {
    for (const ShardHealth::Node& node : shard.nodes) {
      const auto address = Address::parse(node.address);
      if (!address || node.machine_id == 0 || node.limit_bytes == 0) continue;
      Machine& machine = machines[{address->host, node.machine_id}];
      if (std::ranges::count(machine.shards, shard.shard) == 0)
        machine.shards.push_back(shard.shard);
      machine.bytes = node.machine_bytes;
      machine.promised_bytes += node.limit_bytes;
    }
  }
  for (const auto& [name, machine] : machines) {
    if (machine.shards.size() < 2 || machine.promised_bytes <= machine.bytes) continue;
    found.push_back(Problem::warning(
        "shared_machine",
        fmt::format("Nodes of {} share the {} of memory at {}, but their limits add up to {}. The "
                    "kernel may kill one before it refuses a write.",
                    shards_text(machine.shards), size_text(machine.bytes), name.first,
                    size_text(machine.promised_bytes)),
        "Set memory-limit to each node's share of the machine, instead of auto."));
  }
}

}  // namespace

std::vector<Problem> compare_shards(const std::vector<ShardHealth>& shards) {
  std::vector<Problem> found;
  for (std::string& text : setting_differences(shards, false)) {
    found.push_back(Problem::warning("settings", std::move(text),
                                     "Give all shards the same value, or the store behaves "
                                     "differently from node to node, and when a slot moves."));
  }
  compare_builds(shards, found);
  compare_addresses(shards, found);
  compare_memory(shards, found);
  return found;
}

std::vector<std::string> tolerated_differences(const std::vector<ShardHealth>& shards) {
  return setting_differences(shards, true);
}

}  // namespace holdfast::health
