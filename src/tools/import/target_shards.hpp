#pragma once

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "tools/common/slot_hold.hpp"
#include "tools/import/destination.hpp"

namespace holdfast::tools::importing {

// The shards that get an import, with the home shard at index 0. A cluster without shards counts as
// a store with one. Not thread-safe: give each task its own, made from layout().
class TargetShards {
 public:
  struct OwnSlots {
    SlotSet slots;
    std::string digest;  // also changes if a slot leaves and comes back; empty in version 0.4.0
  };

  struct Layout {
    std::vector<client::Group> groups;
    std::vector<SlotSet> slots;
    client::Access access;
  };

  // Asks `entry`, which may be any shard, for the others. Throws Failure.
  TargetShards(Environment& environment, Cluster& entry, Attempts attempts = {});
  TargetShards(Environment& environment, Layout layout);
  Layout layout();
  // Pauses all moves while this object exists, and learns where the slots have come to rest.
  void hold_slots(Environment& environment);
  // Throws Failure if a slot has moved since hold_slots(). A hold needs a permission, and ends if
  // the tool stalls, so a scan of the shards must be followed by this check.
  void require_unmoved_slots();

  std::size_t size() const { return clusters_.size(); }
  Cluster& operator[](std::size_t shard) { return clusters_[shard]; }
  Cluster& home() { return clusters_.front(); }
  auto begin() { return clusters_.begin(); }
  auto end() { return clusters_.end(); }
  const SlotSet& slots_of(std::size_t shard) const { return slots_[shard]; }
  std::size_t owner_of_slot(std::uint16_t slot) const;
  // Only database 0 is sharded.
  std::size_t owner_of(std::string_view key, std::uint32_t database) const {
    return database == 0 && size() > 1 ? owner_of_slot(key_slot(key)) : 0;
  }

  // Gives a command, or its parts, to the shards that it concerns. Returns false, and gives
  // nothing, if it needs keys of several shards at once.
  using Take = std::function<void(std::size_t shard, const Place&, Args)>;
  [[nodiscard]] bool route(const Place& place, Args args, std::uint32_t database,
                           const Take& take) const;

 private:
  // For a command whose words from `head` on are groups of `width`, each of which begins with a
  // key.
  void split(const Place& place, Args args, std::size_t head, std::size_t width,
             std::uint32_t database, const Take& take) const;

  std::deque<Cluster> clusters_;
  std::vector<SlotSet> slots_;
  SlotHold hold_;
  std::vector<OwnSlots> held_;
};

}  // namespace holdfast::tools::importing
