#pragma once

#include <map>
#include <optional>

#include "base/time.hpp"
#include "kv/shards/slot_map.hpp"

namespace holdfast::node {

// Keeps a slot's pub/sub messages in order when the slot moves. The new owner's messages wait until
// this node has delivered the former owners' results up to the entries that gave the slot away.
class MoveOrder {
 public:
  enum class Verdict : std::uint8_t { kDeliver, kWait, kMissed };
  static constexpr Duration kPatience = std::chrono::seconds(2);

  // Registers a shard whose messages may have to be awaited. This must not wait until the shard has
  // a stream, because a slot could move there and away again before that. While it has had no
  // stream and this node has no subscribers, its messages from before `slots` count as delivered.
  void expect(ShardId shard, const kv::SlotMap& slots, bool has_subscribers);
  // Notes that all of the shard's results from before the slot map `slots` are delivered.
  void note_passed(ShardId shard, const kv::SlotMap& slots);
  // Notes that the shard's stream has ended. Other shards' messages wait for it until at most
  // kPatience from now, unless note_passed() shows that it is back.
  void note_lost(Instant now, ShardId shard) { shards_[shard].lost_at = now; }
  // Removes a shard. Returns kMissed if messages from before one of its moves may be undelivered.
  Verdict forget(ShardId shard, const kv::SlotMap& slots);
  // Decides whether a message may be delivered that `shard` has published under the slot map
  // `slots` or an earlier one. kMissed means that the wait for a former owner's messages has timed
  // out. The caller must then disconnect the current subscribers, and need not hold the message.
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
