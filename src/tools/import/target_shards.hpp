#pragma once

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "tools/common/slot_hold.hpp"
#include "tools/import/destination.hpp"

namespace holdfast::tools::importing {

// The target shards of an import, with the home shard (shard 1) at index 0. An unsharded target
// counts as one shard. Not thread-safe: give each task its own instance, made from layout().
class TargetShards {
 public:
  struct OwnSlots {
    SlotSet slots;
    // A digest that detects slot moves, even if a slot has left and come back.
    std::string digest;
  };

  struct Layout {
    std::vector<client::Group> groups;
    std::vector<SlotSet> slots;
    client::Access access;
  };

  // Discovers all shards through `entry`, which may be any of them. Throws Failure.
  TargetShards(Environment& environment, Cluster& entry, Attempts attempts = {});
  TargetShards(Environment& environment, Layout layout);
  Layout layout();
  // Pauses all slot moves until this object is destroyed. Once they are paused, rereads which slots
  // each shard owns.
  void hold_slots(Environment& environment);
  // Throws Failure if a slot has moved since hold_slots(). Call it after scanning the shards,
  // because the pause is not guaranteed: it needs the permission for SHARD HOLD, and expires if the
  // tool stalls.
  void require_unmoved_slots();

  std::size_t size() const { return clusters_.size(); }
  Cluster& operator[](std::size_t shard) { return clusters_[shard]; }
  Cluster& home() { return clusters_.front(); }
  auto begin() { return clusters_.begin(); }
  auto end() { return clusters_.end(); }
  const SlotSet& slots_of(std::size_t shard) const { return slots_[shard]; }
  std::size_t owner_of_slot(std::uint16_t slot) const;
  // Returns the index of the key's shard. Databases other than 0 are entirely on the first shard.
  std::size_t owner_of(std::string_view key, std::uint32_t database) const {
    return database == 0 && size() > 1 ? owner_of_slot(key_slot(key)) : 0;
  }

  // Passes a command, split if necessary, to `take` for each shard that it affects. Returns false
  // without calling `take` if the command spans shards and can't be split.
  using Take = std::function<void(std::size_t shard, const Place&, Args)>;
  [[nodiscard]] bool route(const Place& place, Args args, std::uint32_t database,
                           const Take& take) const;

 private:
  // Splits a command such as MSET by shard. After the first `head` words, its arguments must be
  // groups of `width` words that each begin with a key.
  void split(const Place& place, Args args, std::size_t head, std::size_t width,
             std::uint32_t database, const Take& take) const;

  std::deque<Cluster> clusters_;
  std::vector<SlotSet> slots_;
  SlotHold hold_;
  std::vector<OwnSlots> held_;
};

}  // namespace holdfast::tools::importing
