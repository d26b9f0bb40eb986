#include "kv/store/prefix_totals.hpp"

#include <algorithm>
#include <optional>
#include <ranges>

#include "base/check.hpp"
#include "base/prefixes.hpp"

namespace holdfast::kv {

ColdTotals PrefixTotals::effect_on(const Entry& entry, const ValueSize& size,
                                   std::uint64_t memory) {
  ColdTotals effect = cold_totals_of(entry, false, size, memory);
  effect.add(cold_totals_of(entry, true, size, memory), -std::uint64_t{1});
  return effect;
}

bool PrefixTotals::Sums::has_passed(std::uint16_t slot, const Entry& entry) const {
  return slot != next.slot ? slot < next.slot : position_of(entry.key()) < next.position;
}

void PrefixTotals::count(std::uint16_t slot, const Entry& entry, const ColdTotals& effect,
                         std::uint64_t factor) {
  all_.of(entry).add(effect, factor);
  for_each_prefix_of(entry.key(), by_prefix_, [&](auto& named) {
    Sums& sums = named.second;
    if (sums.has_passed(slot, entry)) sums.of(entry).add(effect, factor);
    return true;
  });
}

// A client may give up its FT.CREATE, so the number of awaited prefixes needs a limit.
PrefixTotals::Place PrefixTotals::begin_walks(Prefixes prefixes) {
  constexpr std::ptrdiff_t kAwaitedMax = 256;
  const auto is_new = [&](std::string_view prefix) {
    return !prefix.empty() && !by_prefix_.contains(prefix);
  };
  const auto is_awaited = [](const auto& named) { return named.second.is_awaited; };
  if (std::ranges::any_of(prefixes, is_new) &&
      std::ranges::count_if(by_prefix_, is_awaited) > kAwaitedMax)
    std::erase_if(by_prefix_, is_awaited);

  const Place begin = effect_of_all() == ColdTotals() ? kEnd : Place{0, 0};
  Place first = kEnd;
  for (const std::string_view prefix : prefixes) {
    if (is_new(prefix)) by_prefix_.emplace(prefix, Sums{.next = begin, .is_awaited = true});
    first = std::min(first, sums_of(prefix).next);
  }
  return first;
}

// Other prefixes take part in the step if it passes their place.
void PrefixTotals::walk(std::span<const Slot> slots, Prefixes prefixes, std::size_t keys_max) {
  const Place begin = begin_walks(prefixes);
  Place at = slots.empty() ? kEnd : begin;
  for (std::size_t keys = 0; at != kEnd && keys < keys_max;) {
    const auto slot = static_cast<std::uint16_t>(at.slot);
    const SlotTable& entries = slots[slot].entries;
    const Table& part = entries.part_of(at.position);
    for_each_entry(part, [&](const Entry& entry) { visit(slot, entry, begin); });
    keys += part.size();
    const std::optional<std::uint64_t> position = entries.next_part(at.position);
    at = position ? Place{at.slot, *position} : Place{at.slot + 1, 0};
  }
  for (Sums& sums : by_prefix_ | std::views::values) {
    if (sums.next >= begin) sums.next = std::max(sums.next, at);
  }
}

void PrefixTotals::visit(std::uint16_t slot, const Entry& entry, Place begin) {
  if (!may_be_indexed(entry.type())) return;
  for_each_prefix_of(entry.key(), by_prefix_, [&](auto& named) {
    Sums& sums = named.second;
    if (sums.next < begin || sums.has_passed(slot, entry)) return true;
    const ValueSize size = entry.value_size();
    if (ColdRule::fits_into_record(entry, size))
      sums.of(entry).add(effect_on(entry, size, memory_of(entry, size.bytes)), 1);
    return true;
  });
}

bool PrefixTotals::has_walked(Prefixes prefixes) const {
  return std::ranges::all_of(prefixes, [&](std::string_view prefix) {
    return prefix.empty() || (by_prefix_.contains(prefix) && sums_of(prefix).next == kEnd);
  });
}

const PrefixTotals::Sums& PrefixTotals::sums_of(std::string_view prefix) const {
  if (prefix.empty()) return all_;
  const auto found = by_prefix_.find(prefix);
  CHECK(found != by_prefix_.end());
  return found->second;
}

ColdTotals PrefixTotals::effect_of_all() const {
  ColdTotals effect = all_.hashes;
  effect.add(all_.documents, 1);
  return effect;
}

// The sums of a prefix include the keys of all longer ones, which follow it in the map.
ColdTotals PrefixTotals::effect_of(const ColdRule& rule) const {
  ColdTotals effect;
  const auto add_type = [&](bool ColdRule::IndexedTypes::*is_indexed, ColdTotals Sums::*totals) {
    const std::string* outer = nullptr;
    for (const auto& [prefix, types] : rule.indexed_prefixes) {
      if (!(types.*is_indexed) || (outer != nullptr && prefix.starts_with(*outer))) continue;
      outer = &prefix;
      effect.add(sums_of(prefix).*totals, 1);
    }
  };
  add_type(&ColdRule::IndexedTypes::hashes, &Sums::hashes);
  add_type(&ColdRule::IndexedTypes::documents, &Sums::documents);
  return effect;
}

void PrefixTotals::note_change(const ColdRule& old, const ColdRule& rule) {
  for (auto& [prefix, sums] : by_prefix_) {
    if (rule.indexed_prefixes.contains(prefix)) sums.is_awaited = false;
  }
  std::erase_if(by_prefix_, [&](const auto& named) {
    return !named.second.is_awaited && !rule.indexed_prefixes.contains(named.first) &&
           !old.indexed_prefixes.contains(named.first);
  });
}

}  // namespace holdfast::kv
