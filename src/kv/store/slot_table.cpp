#include "kv/store/slot_table.hpp"

#include <algorithm>
#include <vector>

namespace holdfast::kv {

const Table& SlotTable::part_among(std::uint64_t position) const {
  const auto next = later_->parts.upper_bound(position);
  return next == later_->parts.begin() ? first_ : *std::prev(next)->second;
}

std::optional<std::uint64_t> SlotTable::next_part(std::uint64_t position) const {
  if (later_ == nullptr) return std::nullopt;
  const auto next = later_->parts.upper_bound(position);
  return next == later_->parts.end() ? std::nullopt : std::optional(next->first);
}

const Entry& SlotTable::nth(std::size_t number) const {
  const Table* part = &first_;
  if (later_ != nullptr) {
    for (auto next = later_->parts.begin(); number >= part->size(); ++next) {
      number -= part->size();
      part = next->second.get();
    }
  }
  auto at = part->begin();
  for (; number > 0; --number) ++at;
  return **at;
}

bool SlotTable::has_room(std::uint64_t position) const {
  const Table& part = part_of(position);
  return part.size() < part.capacity() && !is_full(part);
}

void SlotTable::reserve(std::size_t more) {
  if (later_ == nullptr) first_.reserve(std::min(first_.size() + more, kPartMax));
}

Table::Iterator SlotTable::insert(std::uint64_t position, EntryHandle entry) {
  if (is_full(part_of(position))) split(part_of(position));
  const auto inserted = part_of(position).insert(position, std::move(entry));
  if (later_ != nullptr) ++later_->size;
  return inserted;
}

bool SlotTable::erase(std::uint64_t position, Table::Iterator at) {
  Table& part = part_of(position);
  part.erase(at);
  if (later_ != nullptr) --later_->size;
  if (!part.empty()) return false;
  if (&part == &first_) {
    part = Table();  // frees the memory
  } else {
    later_->parts.erase(std::prev(later_->parts.upper_bound(position)));
    if (later_->parts.empty()) later_ = nullptr;
  }
  return true;
}

// Splits the part at the median of the hash positions. If no entry is below the median, because at
// least half of the entries share one hash position, the part grows instead.
void SlotTable::split(Table& part) {
  struct PositionedEntry {
    std::uint64_t position;
    Table::Iterator at;
  };
  std::vector<PositionedEntry> entries;
  entries.reserve(part.size());
  for_each_at(part, [&](Table::Iterator at) {
    entries.push_back({position_of((*at)->key()), at});
  });
  const auto middle = entries.begin() + static_cast<std::ptrdiff_t>(entries.size() / 2);
  std::ranges::nth_element(entries, middle, {}, &PositionedEntry::position);
  const std::uint64_t border = middle->position;
  if (std::ranges::min(entries, {}, &PositionedEntry::position).position == border) return;
  auto upper = std::make_unique<Table>();
  upper->reserve(kPartMax);
  for (const PositionedEntry& entry : entries) {
    if (entry.position < border) continue;
    upper->insert(entry.position, entry.at->take());
    part.erase(entry.at);
  }
  if (later_ == nullptr)
    later_ = std::make_unique<Later>(Later{.parts = {}, .size = size() + upper->size()});
  later_->parts.emplace(border, std::move(upper));
}

std::uint64_t SlotDigests::sum(std::span<Slot> slots, std::uint32_t rules) {
  if (has(std::exchange(rules_, rules), feature::kTiering) != has(rules, feature::kTiering)) {
    for (std::uint16_t number = 0; number < slots.size(); ++number) mark_changed(number);
  }
  for (const std::uint16_t number : dirty_) {
    Slot& slot = slots[number];
    std::uint64_t digest = 0;
    slot.entries.for_each([&](const Entry& entry) { digest += digest_of(entry, rules); });
    add(slot, digest - slot.digest);
  }
  dirty_.clear();
  is_dirty_.reset();
  return sum_;
}

}  // namespace holdfast::kv
