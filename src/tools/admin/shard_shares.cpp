#include "tools/admin/shard_shares.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <ranges>

namespace holdfast::tools {
namespace {

using ShardAmounts = std::map<ShardId, std::uint64_t>;

// On a tie, poorest() picks the lowest shard number, and richest() the highest.
ShardAmounts::value_type& poorest(ShardAmounts& all) {
  return *std::ranges::min_element(all, {}, &ShardAmounts::value_type::second);
}
ShardAmounts::value_type& richest(ShardAmounts& all) {
  return *std::ranges::max_element(all.rbegin(), all.rend(), {}, &ShardAmounts::value_type::second);
}

// Returns how many slots each shard would own if the shard `without` were gone. Each slot that then
// has no owner goes to the shard with the fewest slots.
ShardAmounts slot_counts(const client::ShardMap& map, ShardId without = {}) {
  ShardAmounts counts;
  std::size_t spare = kSlotCount;
  for (const client::ShardMap::Shard& shard : map.shards) {
    if (shard.id == without) continue;
    counts[shard.id] = shard.slots.size();
    spare -= std::min(spare, shard.slots.size());
  }
  for (; spare > 0; --spare) ++poorest(counts).second;
  return counts;
}

// Distributes the slots. On entry, `missing` holds the number of slots that each shard must end up
// with. A shard that must shrink prefers to keep its `pinned` slots, and then its lowest-numbered
// ones.
Shares shares_of_sizes(const client::ShardMap& map, ShardAmounts missing, const SlotSet& pinned) {
  Shares shares;
  SlotSet spare{SlotSpan()};
  const auto fill = [&](ShardId shard, const SlotSet& from) {
    for (SlotSpan span : from.spans()) {
      const auto count = std::min<std::uint64_t>(span.size(), missing.at(shard));
      if (count == 0) return;
      span.last = static_cast<std::uint16_t>(span.first + count - 1);
      missing.at(shard) -= count;
      shares[shard].add(span);
      spare.remove(span);
    }
  };
  for (const ShardId shard : missing | std::views::keys) {
    if (map.find(shard) == nullptr) continue;
    SlotSet owned = map.find(shard)->slots;
    fill(shard, common_slots(owned, pinned));
    owned.remove(pinned);
    fill(shard, owned);
  }
  for (const ShardId shard : missing | std::views::keys) fill(shard, SlotSet(spare));
  return shares;
}

// Balances the shards by memory. Large slots are placed one by one, and long ranges of small slots
// then even out the rest.
class MemoryBalance {
 public:
  MemoryBalance(const client::ShardMap& map, const StoreBytes& bytes, const SlotSet& pinned)
      : bytes_(bytes), fixed_(pinned) {
    for (const client::ShardMap::Shard& shard : map.shards) shares_[shard.id] = shard.slots;
    const std::uint64_t level = find_level();
    std::vector<std::uint16_t> large;
    for (std::uint16_t slot = 0; slot < kSlotCount; ++slot) {
      if (bytes.of_slot[slot] <= level / kPrecision || pinned.contains(slot)) continue;
      large.push_back(slot);
      fixed_.add({slot, slot});
    }
    std::ranges::stable_sort(large, std::greater(), [&](auto slot) { return bytes.of_slot[slot]; });
    for (bool has_moved = true; has_moved;) has_moved = place_large(large, level);
    place_small(find_level());
  }

  const Shares& shares() const { return shares_; }

 private:
  static constexpr std::uint64_t kPrecision = 100;

  ShardAmounts loads_of(const SlotSet& slots) const {
    ShardAmounts loads;
    for (const auto& [shard, owned] : shares_)
      loads[shard] = bytes_.of_shard(shard, common_slots(owned, slots));
    return loads;
  }

  // Returns the bytes that each shard should hold, normally the average. A shard can't reach the
  // average if its unmovable slots (`fixed_`) alone are larger. The average is then recomputed
  // without that shard and those slots.
  std::uint64_t find_level() const {
    ShardAmounts loads = loads_of(fixed_);
    for (std::uint64_t total = bytes_.of_shard(kHomeShard, SlotSet(SlotSpan()));;) {
      const auto [shard, most] = richest(loads);
      if (loads.size() == 1 || most <= total / loads.size()) return total / loads.size();
      total -= most;
      loads.erase(shard);
    }
  }

  bool place_large(std::span<const std::uint16_t> slots, std::uint64_t level) {
    ShardAmounts loads = loads_of(fixed_);
    bool has_moved = false;
    for (const std::uint16_t slot : slots) {
      const ShardId from = owner_of(slot), to = poorest(loads).first;
      const std::uint64_t after = loads[to] + bytes_.of_slot[slot];
      if (loads[from] <= std::max(level, after) + level / kPrecision) continue;
      give(slot, to, loads);
      has_moved = true;
    }
    return has_moved;
  }

  void place_small(std::uint64_t level) {
    ShardAmounts loads = loads_of(SlotSet(SlotSpan()));
    ShardId to = poorest(loads).first;
    for (const auto& [from, owned] : shares_) {
      if (loads[from] <= level + level / kPrecision) continue;
      SlotSet small = owned;
      small.remove(fixed_);
      std::uint64_t left = bytes_.of(small);
      for (std::uint16_t slot = kSlotCount - 1; left > 0 && loads[from] > level; --slot) {
        if (!small.contains(slot)) continue;
        if (loads[to] >= level) to = poorest(loads).first;
        left -= bytes_.of_slot[slot];
        give(slot, to, loads);
      }
    }
  }

  ShardId owner_of(std::uint16_t slot) const {
    for (const auto& [shard, owned] : shares_) {
      if (owned.contains(slot)) return shard;
    }
    return kHomeShard;
  }

  void give(std::uint16_t slot, ShardId to, ShardAmounts& loads) {
    const ShardId from = owner_of(slot);
    shares_.at(from).remove({slot, slot});
    shares_.at(to).add({slot, slot});
    loads[from] -= bytes_.of_slot[slot];
    loads[to] += bytes_.of_slot[slot];
  }

  const StoreBytes& bytes_;
  Shares shares_;
  SlotSet fixed_;  // the pinned slots, and the large ones
};

}  // namespace

std::uint64_t StoreBytes::of(const SlotSet& slots) const {
  std::uint64_t sum = 0;
  for (const SlotSpan span : slots.spans()) {
    for (std::size_t slot = span.first; slot <= span.last; ++slot) sum += of_slot.at(slot);
  }
  return sum;
}

Shares even_shares(const client::ShardMap& map, const SlotSet& pinned) {
  ShardAmounts counts = slot_counts(map);
  while (richest(counts).second > poorest(counts).second + 1) {
    --richest(counts).second;
    ++poorest(counts).second;
  }
  return shares_of_sizes(map, std::move(counts), pinned);
}

Shares shares_with(const client::ShardMap& map, ShardId added, const SlotSet& pinned) {
  ShardAmounts counts = slot_counts(map);
  for (std::uint64_t& own = counts[added]; own < kSlotCount / counts.size(); ++own)
    --richest(counts).second;
  return shares_of_sizes(map, std::move(counts), pinned);
}

Shares shares_without(const client::ShardMap& map, ShardId leaving) {
  return shares_of_sizes(map, slot_counts(map, leaving), {});
}

Shares shares_by_memory(const client::ShardMap& map, const StoreBytes& bytes,
                        const SlotSet& pinned) {
  return MemoryBalance(map, bytes, pinned).shares();
}

SlotSet common_slots(SlotSet some, const SlotSet& others) {
  SlotSet rest = some;
  rest.remove(others);
  some.remove(rest);
  return some;
}

std::string counted_slots(const SlotSet& slots) {
  constexpr std::size_t kRangesShownMax = 8;
  if (slots.size() == 1) return "slot " + slots.text();
  if (slots.spans().size() > kRangesShownMax)
    return fmt::format("{} slots in {} ranges", slots.size(), slots.spans().size());
  return fmt::format("{} slots ({})", slots.size(), slots.text());
}

}  // namespace holdfast::tools
