#include "kv/shards/slot_map.hpp"

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"

namespace holdfast::kv {

// In the encoding, the bits above the time of the last handover count how often it was set back.
constexpr int kHandoverTimeBits = 48;

const SlotRange& SlotMap::range_of(std::uint16_t slot) const {
  return *std::ranges::lower_bound(ranges_, slot, {}, &SlotRange::last);
}

SlotSet SlotMap::slots_of(ShardId owner) const {
  SlotSet slots;
  for (const SlotRange& range : ranges_) {
    if (range.owner == owner) slots.add({range.first, range.last});
  }
  return slots;
}

SlotSet SlotMap::gained_since(const SlotMap& older, ShardId owner) const {
  SlotSet gained;
  for (std::uint16_t slot = 0; slot < kSlotCount;) {
    const SlotRange& now = range_of(slot);
    const SlotRange& then = older.range_of(slot);
    const std::uint16_t last = std::min(now.last, then.last);
    if (now.owner == owner && now.epoch > then.epoch) gained.add({slot, last});
    slot = static_cast<std::uint16_t>(last + 1);
  }
  return gained;
}

std::uint64_t SlotMap::digest_of(ShardId owner) const {
  std::string bytes;
  Writer out(bytes);
  for (const SlotRange& range : ranges_) {
    if (range.owner != owner) continue;
    out.put(range.first);
    out.put(range.last);
    out.put(range.epoch);
  }
  return checksum(bytes);
}

void SlotMap::append(const SlotRange& range) {
  const bool continues = !ranges_.empty() && ranges_.back().owner == range.owner &&
                         ranges_.back().epoch == range.epoch;
  if (!continues) ranges_.push_back(range);
  ranges_.back().last = range.last;
}

void SlotMap::note(Handover handover) {
  last_handover_ = {std::max(last_handover_.revision, handover.revision),
                    std::max(last_handover_.time_ms, handover.time_ms)};
}

void SlotMap::set_back_to(std::uint64_t unix_ms) {
  if (last_handover_.time_ms <= unix_ms) return;
  last_handover_.time_ms = unix_ms;
  ++setbacks_;
}

void SlotMap::give(std::uint16_t first, std::uint16_t last, ShardId from, ShardId to,
                   Handover handover) {
  note(handover);
  for (const SlotRange& range : std::exchange(ranges_, {})) {
    if (range.owner != from || range.last < first || range.first > last) {
      append(range);
      continue;
    }
    if (range.first < first)
      append({range.first, static_cast<std::uint16_t>(first - 1), from, range.epoch});
    append({std::max(range.first, first), std::min(range.last, last), to, range.epoch + 1});
    if (range.last > last)
      append({static_cast<std::uint16_t>(last + 1), range.last, from, range.epoch});
  }
}

SlotMap SlotMap::merged_with(const SlotMap& other) const {
  SlotMap merged;
  merged.ranges_.clear();
  merged.setbacks_ = std::max(setbacks_, other.setbacks_);
  for (const SlotMap* map : {this, &other}) {
    const auto [revision, time_ms] = map->last_handover_;
    merged.note({revision, map->setbacks_ == merged.setbacks_ ? time_ms : 0});
  }
  for (std::uint16_t slot = 0; slot < kSlotCount;) {
    const SlotRange& mine = range_of(slot);
    const SlotRange& theirs = other.range_of(slot);
    const SlotRange& newer = theirs.epoch > mine.epoch ? theirs : mine;
    const std::uint16_t last = std::min(mine.last, theirs.last);
    merged.append({slot, last, newer.owner, newer.epoch});
    slot = static_cast<std::uint16_t>(last + 1);
  }
  return merged;
}

void SlotMap::encode(Writer& out) const {
  out.put(last_handover_.revision);
  out.put(last_handover_.time_ms | std::uint64_t{setbacks_} << kHandoverTimeBits);
  for (const SlotRange& range : ranges_) {
    out.put(range.last);
    out.put(range.owner);
    out.put(range.epoch);
  }
}

SlotMap SlotMap::decode(Reader& in) {
  SlotMap map;
  map.ranges_.clear();
  map.last_handover_ = {in.u64(), in.u64()};
  map.setbacks_ = static_cast<std::uint16_t>(map.last_handover_.time_ms >> kHandoverTimeBits);
  map.last_handover_.time_ms &= (std::uint64_t{1} << kHandoverTimeBits) - 1;
  for (std::uint16_t first = 0; first < kSlotCount;) {
    const SlotRange range{first, in.u16(), in.id<ShardId>(), in.u64()};
    if (range.last < first || range.last >= kSlotCount || !range.owner ||
        range.owner.value() > kShardsMax) {
      return in.fail(), SlotMap();
    }
    map.append(range);
    first = static_cast<std::uint16_t>(range.last + 1);
  }
  return map;
}

}  // namespace holdfast::kv
