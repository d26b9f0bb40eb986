#include "tools/admin/shard_sizes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <set>

#include "base/patience.hpp"
#include "client/store.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {
namespace {

void take_slot_bytes(const Fields& told, const std::string& field, StoreBytes& bytes) {
  const auto& pairs = told.items(field);
  for (std::size_t at = 0; at + 1 < pairs.size(); at += 2) {
    const std::uint64_t slot = client::number_in(pairs[at]).value_or(kSlotCount);
    if (slot < kSlotCount) bytes.of_slot[slot] = client::number_in(pairs[at + 1]).value_or(0);
  }
}

bool has_tiering(const Fields& told) {
  return told.fields.contains("disk_room_bytes");
}

}  // namespace

ShardSizes::ShardSizes(Environment& environment, Cluster& entry, client::ShardMap map,
                       const std::vector<Fields>& moves)
    : map_(std::move(map)) {
  const Attempts briefly{.patience = stretched(std::chrono::seconds(2)), .is_deadline = true};
  client::Store store(environment, entry, map_);
  for (const client::ShardMap::Shard& shard : map_.shards) {
    const auto row = std::ranges::find(moves, shard.id.value(),
                                       [](const Fields& one) { return one.number("shard"); });
    if (shard.fields.number("leader") == 0) {
      doubt_ = fmt::format("shard {} is down", shard.id.value());
      continue;
    }
    Fields& told = told_[shard.id] = row == moves.end() ? Fields() : *row;
    try {
      told = Fields::of_pairs(store.at(shard.id).demand({"SHARD", "SIZES"}, briefly));
    } catch (const TooOld&) {
      throw;
    } catch (const Interrupted&) {
      throw;
    } catch (const Failure& failure) {
      doubt_ = fmt::format("shard {} does not tell the sizes of its slots: {}", shard.id.value(),
                           failure.what());
    }
    take_slots(shard, told);
  }
}

void ShardSizes::add_newcomer(ShardId shard, Cluster& cluster) {
  told_[shard] = Fields::of_pairs(cluster.call({"SHARD", "SIZES"}));
}

void ShardSizes::take_slots(const client::ShardMap::Shard& shard, const Fields& told) {
  if (shard.id == kHomeShard) bytes_.whole_databases = told.number("other_databases_bytes");
  if (told.fields.contains("slot_bytes")) {
    take_slot_bytes(told, "slot_bytes", bytes_);
    const bool tells_pinned = told.fields.contains("pinned_slot_bytes");
    take_slot_bytes(told, tells_pinned ? "pinned_slot_bytes" : "slot_bytes", pinned_);
    const bool tells_disk = told.fields.contains("disk_slot_bytes");
    take_slot_bytes(told, tells_disk ? "disk_slot_bytes" : "slot_bytes", on_disk_);
  } else if (shard.fields.number("keys") > 0) {
    for (const SlotSpan span : shard.slots.spans()) {
      std::fill_n(bytes_.of_slot.begin() + span.first, span.size(),
                  shard.fields.number("data_bytes") / shard.slots.size());
      std::copy_n(bytes_.of_slot.begin() + span.first, span.size(),
                  on_disk_.of_slot.begin() + span.first);
    }
  }
}

SlotSet ShardSizes::slots_before(ShardId shard) const {
  const client::ShardMap::Shard* known = map_.find(shard);
  return known == nullptr ? SlotSet() : known->slots;
}

SlotSet ShardSizes::slots_after(ShardId shard, const Shares& shares) const {
  SlotSet slots = slots_before(shard);
  for (const SlotSet& share : shares | std::views::values) slots.remove(share);
  if (shares.contains(shard)) slots.add(shares.at(shard));
  return slots;
}

// Returns the room that shard `to` needs to receive its new slots. With `may_evict`, evictable keys
// don't count, because the shard can evict earlier slots' keys to make space for later slots. Even
// then, the largest slot must fit as a whole.
std::uint64_t ShardSizes::room_needed(ShardId to, const Shares& shares, bool may_evict,
                                      Measure measure) const {
  const bool is_disk = measure == Measure::kDisk;
  const StoreBytes& bytes = is_disk ? on_disk_ : measure == Measure::kPinned ? pinned_ : bytes_;
  std::uint64_t lasting = 0, largest = 0;
  for (const auto& [from, told] : told_) {
    if (from == to) continue;
    const SlotSet slots = common_slots(slots_before(from), shares.at(to));
    const std::uint64_t all = bytes_.of(slots);
    const std::uint64_t evictable = told.maybe_number("evictable_bytes").value_or(all);
    const std::uint64_t kept = all - (may_evict ? std::min(all, evictable) : 0);
    const double kept_share = all == 0 ? 0 : static_cast<double>(kept) / static_cast<double>(all);
    lasting += is_disk
                   ? static_cast<std::uint64_t>(kept_share * static_cast<double>(bytes.of(slots)))
                   : std::min(bytes.of(slots), kept);
    for (const SlotSpan span : slots.spans()) {
      largest = std::max(
          largest, std::ranges::max(std::span(bytes.of_slot).subspan(span.first, span.size())));
    }
  }
  SlotSet leaving = slots_before(to);
  leaving.remove(slots_after(to, shares));
  const Fields& target = told_.at(to);
  std::uint64_t hidden =
      target.number(measure == Measure::kPinned ? "pinned_hidden_bytes" : "hidden_bytes");
  if (is_disk) hidden = target.maybe_number("disk_hidden_bytes").value_or(hidden);
  const std::uint64_t freed = bytes.of(leaving) + hidden;
  return std::max({lasting, largest, freed}) - freed;
}

std::string ShardSizes::lack_of_room(const Shares& shares, bool may_evict) const {
  const bool home_has_tiering = told_.contains(kHomeShard) && has_tiering(told_.at(kHomeShard));
  for (const auto& [to, told] : told_) {
    if (!shares.contains(to)) continue;
    // A new shard learns the setting data-tiering when it joins, and only then tells the room on
    // its disks.
    const bool is_tiered = map_.find(to) == nullptr ? home_has_tiering : has_tiering(told);
    for (const std::string kind : {"room", "disk_room"}) {
      const Measure in_memory = is_tiered ? Measure::kPinned : Measure::kMemory;
      const Measure measure = kind == "room" ? in_memory : Measure::kDisk;
      const std::string evicting = "evicting_" + kind;
      const std::string room = may_evict ? evicting : kind;
      const std::uint64_t needed = room_needed(to, shares, may_evict, measure);
      if (needed <= told.maybe_number(room + "_bytes").value_or(UINT64_MAX)) continue;
      const std::string limit = told.text(room + "_limit");
      const bool eviction_helps =
          (is_tiered || told.text(evicting + "_limit").contains("memory")) &&
          room_needed(to, shares, true, measure) <= told.number(evicting + "_bytes");
      return fmt::format("shard {} has no room for {} more: {} leaves {}. Give it more room{}",
                         to.value(), bytes_text(needed), limit.empty() ? "its maxmemory" : limit,
                         bytes_text(told.number(room + "_bytes")),
                         eviction_helps ? ", or let it evict keys with --allow-eviction" : "");
    }
  }
  return {};
}

std::string ShardSizes::describe(const Shares& shares) const {
  constexpr std::string_view kColumns = "{:<7}{:>12}{:>13}{:>14}{:>13}\n";
  std::string text;
  std::set<ShardId> shards;
  for (const client::ShardMap::Shard& from : map_.shards) {
    shards.insert(from.id);
    for (const auto& [to, share] : shares) {
      shards.insert(to);
      const SlotSet slots = common_slots(from.slots, share);
      if (to == from.id || slots.empty()) continue;
      text += fmt::format("from shard {} to shard {}: {} with {}\n", from.id.value(), to.value(),
                          counted_slots(slots), bytes_text(bytes_.of(slots)));
    }
  }
  if (text.empty()) text = "no slot would move\n";
  text +=
      fmt::format(kColumns, "SHARD", "SLOTS BEFORE", "SLOTS AFTER", "BYTES BEFORE", "BYTES AFTER");
  for (const ShardId shard : shards) {
    const SlotSet before = slots_before(shard), after = slots_after(shard, shares);
    text += fmt::format(kColumns, shard.value(), before.size(), after.size(),
                        bytes_text(bytes_.of_shard(shard, before)),
                        bytes_text(bytes_.of_shard(shard, after)));
  }
  return doubt_.empty() ? text : text + "the bytes are estimates, because " + doubt_ + "\n";
}

}  // namespace holdfast::tools
