#pragma once

#include <map>
#include <optional>

#include "base/time.hpp"
#include "kv/shards/slot_map.hpp"

namespace holdfast::node {

// Keeps the messages about a slot in order when it moves. Those of its new owner wait until this
// node has delivered the results of the former owners up to the entries that gave the slot away.
class MoveOrder {
 public:
  enum class Verdict : std::uint8_t { kDeliver, kWait, kMissed };
  static constexpr Duration kPatience = std::chrono::seconds(2);

  // A shard counts before its first stream, because a slot can go there and come back meanwhile.
  // Its messages from before the present map concern no client that subscribes later.
  void expect(ShardId shard, const kv::SlotMap& slots, bool has_subscribers);
  // All results from before this map of the shard are delivered.
  void note_passed(ShardId shard, const kv::SlotMap& slots);
  // The patience with this shard counts from now, until its next note_passed().
  void note_lost(Instant now, ShardId shard) { shards_[shard].lost_at = now; }
  // Nothing more will come from this shard. Returns kMissed unless it has passed all its moves.
  Verdict forget(ShardId shard, const kv::SlotMap& slots);
  // Judges a message that the shard has published under this map, or an earlier one. After kMissed,
  // the subscribers must be disconnected, and the message may be delivered.
  Verdict judge(Instant now, ShardId shard, const kv::SlotMap& slots);

 private:
  struct Shard {
    std::optional<kv::SlotMap> passed;
    bool has_had_stream = false;
    kv::SlotMap cleared;  // messages under this map need not wait
    std::optional<Instant> waits_since;
    Instant lost_at = Instant::max();
  };

  std::map<ShardId, Shard> shards_;
};

}  // namespace holdfast::node
