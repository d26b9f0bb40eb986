#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/codec.hpp"
#include "base/slot_set.hpp"

namespace holdfast::kv {

struct SlotRange {
  std::uint16_t first = 0;
  std::uint16_t last = kSlotCount - 1;
  ShardId owner = kHomeShard;
  std::uint64_t epoch = 0;  // how often these slots have changed their owner

  bool operator==(const SlotRange&) const = default;
};

// The owner of each slot, as far as one shard knows it. At first the home shard has all slots.
//
// Only a slot's owner raises the slot's epoch, by the entry in its own log that gives the slot
// away. So each epoch of a slot has one owner, and if two maps disagree, the higher epoch wins. A
// shard's map may be outdated for other shards' slots, but never claims a slot that the shard has
// given away.
class SlotMap {
 public:
  // The highest revision and the Unix time of a shard at the moment when it gave slots away.
  struct Handover {
    std::uint64_t revision = 0;
    std::uint64_t time_ms = 0;

    bool operator==(const Handover&) const = default;
  };

  const SlotRange& range_of(std::uint16_t slot) const;
  // The ranges are sorted and cover all slots. Neighbours differ in their owner or their epoch.
  std::span<const SlotRange> ranges() const { return ranges_; }
  SlotSet slots_of(ShardId owner) const;
  std::size_t count_of(ShardId owner) const { return slots_of(owner).size(); }
  // Returns the slots that `owner` has gained since the map `older`, judging by their epochs.
  SlotSet gained_since(const SlotMap& older, ShardId owner) const;
  // Returns a checksum that changes whenever `owner` gains or loses a slot.
  std::uint64_t digest_of(ShardId owner) const;
  // The highest revision and the latest time over all handovers.
  const Handover& last_handover() const { return last_handover_; }

  // Replaces the time of the last handover if that is after `unix_ms`, because it came from a clock
  // that was ahead. The new time also wins when this map is merged with one that has the old time.
  void set_back_to(std::uint64_t unix_ms);

  // Makes `to` the owner of those slots in [first, last] that `from` owns.
  void give(std::uint16_t first, std::uint16_t last, ShardId from, ShardId to, Handover handover);
  // Returns a map that takes each slot's owner from whichever map has the higher epoch for it.
  SlotMap merged_with(const SlotMap& other) const;

  void encode(Writer& out) const;
  // Puts `in` into its error state if the bytes are malformed.
  static SlotMap decode(Reader& in);
  bool operator==(const SlotMap&) const = default;

 private:
  // REQUIRES: `range` begins after the end of the last range in ranges_.
  void append(const SlotRange& range);
  void note(Handover handover);

  std::vector<SlotRange> ranges_ = {SlotRange()};
  Handover last_handover_;
  std::uint16_t setbacks_ = 0;  // how often set_back_to() has replaced the time
};

}  // namespace holdfast::kv
