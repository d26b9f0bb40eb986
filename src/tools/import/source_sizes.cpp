#include "tools/import/source_sizes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/integer.hpp"
#include "kv/store/key_tables.hpp"
#include "tools/import/queue_digest.hpp"
#include "tools/import/servers.hpp"
#include "tools/import/source.hpp"

namespace holdfast::tools::importing {
namespace {

NeededRoom room_for_key(std::uint64_t key_bytes, bool expires, const ValueSize& value,
                        bool may_be_cold) {
  constexpr std::uint64_t kExpiryBytes = 32;
  constexpr std::uint64_t kColdEntryBytes = 64;  // the stub, its entry, and its place in the tables
  const std::uint64_t key = key_bytes + (expires ? kExpiryBytes : 0);
  const std::uint64_t whole = key + kv::row_of(value.type).overhead_bytes + value.bytes;
  // The allocator rounds sizes up, and the leaves of collections are not full.
  const std::uint64_t memory = whole + value.bytes / 8;
  const std::uint64_t disk = kv::disk_bytes_of(key_bytes, value.bytes, value.record_bytes);
  if (is_queue(value.type) && value.bytes > kv::kColdCollectionBytesMax) {
    const std::uint64_t pinned = whole - value.bytes + value.bytes / kv::kWeightPerStubByte;
    return {memory + value.group_bytes, pinned + value.group_bytes, disk};
  }
  return {memory, may_be_cold ? key + kColdEntryBytes : memory, disk};
}

// One of the target's limits, and the bytes that the source needs of it.
struct Demand {
  std::string_view kind;
  std::uint64_t needed = 0;
  std::uint64_t limit = 0;  // for all data
  std::uint64_t taken = 0;  // by the data that the target already has

  std::uint64_t room() const { return limit - std::min(limit, taken); }
  std::string text() const {
    return fmt::format("about {} {}, where there is room for {}", bytes_text(needed), kind,
                       bytes_text(room()));
  }
};

// `info` is a node's INFO MEMORY. A limit that the node does not have or know is left out.
std::vector<Demand> demands_on(const Fields& info, const NeededRoom& needed) {
  std::vector<Demand> demands;
  const auto add = [&](std::string_view kind, std::uint64_t bytes, const char* limit,
                       const char* taken) {
    if (info.number(limit) != 0)
      demands.push_back({kind, bytes, info.number(limit), info.number(taken)});
  };
  if (info.number("data_tiering") == 1) {
    add("in memory", needed.pinned_bytes, "pinned_bytes_max", "pinned_bytes");
    add("on disk", needed.disk_bytes, "tiered_data_bytes_max", "tiered_data_bytes");
    if (info.number("maxmemory") != 0) return demands;
  }
  add("in memory", needed.memory_bytes,
      info.number("maxmemory") != 0 ? "maxmemory" : "total_system_memory",
      "used_memory_data_estimate");
  if (info.number("data_tiering") == 1 || demands.empty()) return demands;
  // Without tiering, the limit also has to hold the node's buffers.
  Demand& memory = demands.back();
  const std::uint64_t used = std::max(info.number("used_memory"), memory.taken);
  memory.limit -= std::min(memory.limit, used - memory.taken);
  return demands;
}

std::string verdict_on(const Fields& info, const NeededRoom& needed) {
  std::string all;
  for (const Demand& demand : demands_on(info, needed)) {
    all += (all.empty() ? "" : ", and ") + demand.text();
    if (demand.needed <= demand.room()) continue;
    std::string text = demand.needed <= demand.limit
                           ? "the source's keys fit only if they replace keys of the cluster"
                           : "the source's keys will probably not fit, so expect OOM errors";
    text += fmt::format(". They need {}. Give the nodes more room, or add shards", demand.text());
    if (info.maybe_number("data_tiering") == 0U && needed.pinned_bytes <= demand.room() / 8 * 7) {
      text +=
          fmt::format(". With the setting data-tiering, they would need only about {} in memory",
                      bytes_text(needed.pinned_bytes));
    }
    return text;
  }
  return all.empty() ? "" : "the source's keys should fit: they need " + all;
}

}  // namespace

void NeededRoom::add(const NeededRoom& more) {
  memory_bytes += more.memory_bytes;
  pinned_bytes += more.pinned_bytes;
  disk_bytes += more.disk_bytes;
}

SourceSizes::SourceSizes(const Options& options)
    : databases_(options.databases), of_slot_(kSlotCount) {
  if (!options.indexes) return;
  std::set<std::uint32_t> databases;
  for (const auto& [name, defined] : options.indexes->all()) databases.insert(name.first);
  for (const std::uint32_t database : databases)
    cold_rules_.push_back(kv::ColdRule::with_indexes(*options.indexes, database, kv::kRules));
}

// Whether the value may be cold as a whole. This follows kv::ColdRule, which needs the decoded
// value.
bool SourceSizes::may_be_cold(std::string_view key, const ValueSize& value) const {
  if (value.bytes < kv::kColdBytesMin) return false;
  if (value.type == kv::Type::kString) return true;
  if (value.bytes > kv::kColdCollectionBytesMax || value.has_field_expiries) return false;
  return std::ranges::none_of(
      cold_rules_, [&](const kv::ColdRule& rule) { return rule.is_indexed(key, value.type); });
}

void SourceSizes::add_key(std::uint64_t database, std::string_view key, bool expires,
                          const ValueSize& value) {
  const bool has_slot = databases_.target ? *databases_.target == 0 : database == 0;
  NeededRoom& sum = has_slot ? of_slot_[key_slot(key)] : of_other_databases_;
  sum.add(room_for_key(key.size(), expires, value, may_be_cold(key, value)));
}

std::vector<NeededRoom> SourceSizes::by_shard(const TargetShards& shards) const {
  std::vector<NeededRoom> needed(shards.size());
  needed.front() = of_other_databases_;
  for (std::uint16_t slot = 0; slot < kSlotCount; ++slot)
    needed[std::min(shards.owner_of_slot(slot), shards.size() - 1)].add(of_slot_[slot]);
  return needed;
}

std::vector<NeededRoom> guess_needed_room(const SourceView& source, const TargetShards& shards,
                                          const Options& options) {
  std::vector<NeededRoom> needed(shards.size());
  for (const SourceView::Master& master : source.masters) {
    // A Holdfast with shards may serve more keys than its INFO counts.
    if (master.about.is_partial()) return {};
    const Fields& info = master.about.info;
    std::map<std::uint32_t, std::uint64_t> keys_in;
    std::uint64_t all_keys = 0;
    for (const auto& [name, counts] : info.fields) {
      const auto database = name.starts_with("db") ? database_named(name.substr(2)) : std::nullopt;
      const auto keys = parse_unsigned<std::uint64_t>(part_of_info(text_in(counts), "keys"));
      if (database && keys) all_keys += keys_in[*database] = *keys;
    }
    const std::uint64_t bytes = info.number("used_memory_dataset") + info.number("cold_bytes");
    if (all_keys == 0 || bytes == 0) continue;
    const ValueSize mean{.bytes = bytes / all_keys};
    const NeededRoom one = room_for_key(0, false, mean, mean.bytes >= kv::kColdBytesMin);
    for (const auto& [database, keys] : keys_in) {
      if (options.databases.source.value_or(database) != database) continue;
      const bool is_spread = options.databases.target_of(database) == 0;
      for (std::size_t shard = 0; shard < (is_spread ? shards.size() : 1); ++shard) {
        const std::uint64_t own =
            is_spread ? keys * shards.slots_of(shard).size() / kSlotCount : keys;
        needed[shard].add({own * one.memory_bytes, own * one.pinned_bytes, own * one.disk_bytes});
      }
    }
  }
  return needed;
}

bool say_whether_it_fits(Environment& environment, TargetShards& shards,
                         const std::vector<NeededRoom>& needed, Attempts attempts) {
  bool has_said = false;
  for (std::size_t shard = 0; shard < needed.size(); ++shard) {
    if (needed[shard].memory_bytes == 0) continue;
    const Fields info = Fields::of_info(shards[shard].call({"INFO", "memory"}, attempts));
    const std::string verdict = verdict_on(info, needed[shard]);
    if (verdict.empty()) continue;
    environment.notice(label_of(shards[shard]) + verdict);
    has_said = true;
  }
  return has_said;
}

}  // namespace holdfast::tools::importing
