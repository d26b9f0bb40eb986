#include "tools/import/target_shards.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "frontend/core/local_command.hpp"
#include "tools/import/export_form.hpp"

namespace holdfast::tools::importing {
namespace {

// Returns the shard map, or nullopt for an unsharded target. A starting or lagging node has a
// stale map, so IMPORT STATUS is sent first: as a linearizable read, it waits for the node to catch
// up.
std::optional<client::ShardMap> ask_for_present_map(Cluster& cluster, Attempts attempts) {
  return cluster.run(attempts, [](Cluster::Node& node) -> std::optional<client::ShardMap> {
    // Throw on a transient error, so that run() retries. Without the permission, go on with a map
    // that may be stale. --follow and --switch-over never rely on such a map, because they can't
    // run without IMPORT STATUS.
    node.link.throw_if_passing(node.link.call({"IMPORT", "STATUS"}));
    if (!client::shard_in(node.link.call({"RAFT", "ID"}))) return std::nullopt;
    return client::ShardMap::of(node.link.demand({"SHARD", "STATUS"}));
  });
}

// Asks a shard for its own slots, because the other shards' maps may be stale.
TargetShards::OwnSlots ask_for_own_slots(Cluster& shard) {
  const auto map = ask_for_present_map(shard, {});
  const auto* own = map ? map->find(shard.shard()) : nullptr;
  if (own == nullptr) return {};
  return {own->slots, own->fields.text("slots_digest")};
}

TargetShards::Layout ask_for_shards(Environment& environment, Cluster& entry, Attempts attempts) {
  if (!entry.group().cluster()) entry.run({}, [](Cluster::Node&) {});
  const std::optional<client::ShardMap> map = ask_for_present_map(entry, attempts);
  if (!map) return {{entry.group()}, {SlotSet(SlotSpan())}, entry.access()};
  // Get the map again from the home shard (shard 1), which alone is certain to know all shards.
  Store known(environment, entry, *map);
  Store store(environment, entry,
              ask_for_present_map(known.at(kHomeShard), attempts).value_or(*map));
  std::vector<client::ShardMap::Shard> shards = store.map().shards;
  std::ranges::sort(shards, {}, &client::ShardMap::Shard::id);
  TargetShards::Layout layout{{}, {}, entry.access()};
  for (const client::ShardMap::Shard& shard : shards) {
    layout.groups.push_back(store.at(shard.id).group());
    layout.slots.push_back(shard.slots);
  }
  return layout;
}

}  // namespace

TargetShards::TargetShards(Environment& environment, Cluster& entry, Attempts attempts)
    : TargetShards(environment, ask_for_shards(environment, entry, attempts)) {}

TargetShards::TargetShards(Environment& environment, Layout layout)
    : slots_(std::move(layout.slots)) {
  for (client::Group& group : layout.groups)
    clusters_.emplace_back(environment, std::move(group), layout.access);
}

TargetShards::Layout TargetShards::layout() {
  Layout layout{{}, slots_, home().access()};
  for (Cluster& cluster : clusters_) layout.groups.push_back(cluster.group());
  return layout;
}

void TargetShards::hold_slots(Environment& environment) {
  if (size() == 1) return;
  std::vector<Cluster*> all(size());
  std::ranges::transform(clusters_, all.begin(), [](Cluster& shard) { return &shard; });
  hold_ = SlotHold(environment, all);
  SlotSet unowned{SlotSpan()};
  held_.resize(size());
  for (std::size_t at = 0; at < size(); ++at) {
    held_[at] = ask_for_own_slots(clusters_[at]);
    slots_[at] = held_[at].slots;
    unowned.remove(slots_[at]);
  }
  if (!unowned.empty())
    throw Failure("slots are moving; try again when `holdfast shard` has ended");
}

void TargetShards::require_unmoved_slots() {
  const auto is_unmoved = [](Cluster& shard, const OwnSlots& then) {
    const OwnSlots now = ask_for_own_slots(shard);
    return now.slots == then.slots && now.digest == then.digest;
  };
  if (size() == 1 || std::ranges::equal(clusters_, held_, is_unmoved)) return;
  throw Failure(
      "slots have moved meanwhile, so keys may have been missed; try again when `holdfast shard` "
      "has ended");
}

std::size_t TargetShards::owner_of_slot(std::uint16_t slot) const {
  const auto has_it = [slot](const SlotSet& slots) { return slots.contains(slot); };
  return static_cast<std::size_t>(std::ranges::find_if(slots_, has_it) - slots_.begin());
}

bool TargetShards::route(const Place& place, Args args, std::uint32_t database,
                         const Take& take) const {
  if (size() == 1) return take(0, place, args), true;
  const frontend::ClientCall call = frontend::resolve(args);
  if (call.spec() == nullptr || call.once || (call.row != nullptr && !call.is_valid()))
    return take(0, place, args), true;
  const kv::Command& command = *call.spec();
  const std::string_view name = command.name;
  if (name == "flushall" || (name == "flushdb" && database == 0) ||
      command.reach == kv::Reach::kScripts) {
    for (std::size_t shard = 0; shard < size(); ++shard)
      take(shard, shard == 0 ? place : place.uncounted(), args);
    return true;
  }
  const auto head = static_cast<std::size_t>(command.keys.first);
  const auto width = static_cast<std::size_t>(command.keys.step);
  const bool is_separable = name == "del" || name == "unlink" || name == "mset" ||
                            name == "json.mset" || restores_keys(name) || name == "import|release";
  if (is_separable && (args.size() - head) % width == 0)
    return split(place, args, head, width, database, take), true;
  std::optional<std::size_t> owner;
  if (name == "spublish") owner = owner_of(args[1], 0);
  bool has_one_owner = true;
  kv::for_each_key(command.keys, args, [&](std::size_t at) {
    const std::size_t shard = owner_of(args[at], database);
    if (std::exchange(owner, shard).value_or(shard) != shard) has_one_owner = false;
  });
  if (has_one_owner) take(owner.value_or(0), place, args);
  return has_one_owner;
}

void TargetShards::split(const Place& place, Args args, std::size_t head, std::size_t width,
                         std::uint32_t database, const Take& take) const {
  std::map<std::size_t, std::vector<std::string_view>> parts;
  const Args name = args.first(head);
  for (std::size_t at = head; at < args.size(); at += width) {
    const std::size_t shard = owner_of(args[at], database);
    auto& words = parts.try_emplace(shard, name.begin(), name.end()).first->second;
    std::ranges::copy(args.subspan(at, width), std::back_inserter(words));
  }
  std::size_t uncounted = place.count;
  for (const auto& [shard, words] : parts) {
    Place part = place;
    const std::size_t share =
        shard == parts.rbegin()->first ? uncounted : (words.size() - head) / width;
    part.count = static_cast<std::uint32_t>(std::min(uncounted, share));
    uncounted -= part.count;
    take(shard, part, words);
  }
}

}  // namespace holdfast::tools::importing
