#pragma once

#include <map>
#include <optional>

#include "base/time.hpp"
#include "kv/shards/slot_map.hpp"

namespace holdfast::node {

// Keeps a slot's pub/sub messages in order when the slot moves from shard A to shard B. Each shard
// sends its messages to this node in a separate stream, so B's messages could overtake A's. B's
// messages therefore wait until this node has delivered everything that A published before the
// move.
class MoveOrder {
 public:
  enum class Verdict : std::uint8_t { kDeliver, kWait, kMissed };
  static constexpr Duration kPatience = std::chrono::seconds(2);

  // Registers a shard whose messages may have to be awaited. Call this even before the shard has a
  // stream, because a slot could move there and away again in the meantime.
  //
  // If the shard has never had a stream and this node has no subscribers, nobody can miss a
  // message. The shard's messages from before the slot map `slots` then count as delivered.
  void expect(ShardId shard, const kv::SlotMap& slots, bool has_subscribers);
  // Notes that the shard's stream has reached the slot map `slots`: every message that the shard
  // published under an earlier map has been delivered.
  void note_passed(ShardId shard, const kv::SlotMap& slots);
  // Notes that the shard's stream has ended. After kPatience, messages no longer wait for this
  // shard. A later note_passed() cancels that deadline.
  void note_lost(Instant now, ShardId shard) { shards_[shard].lost_at = now; }
  // Removes a shard. Returns kMissed if the shard may have given a slot away, and its last messages
  // for that slot may not have been delivered.
  Verdict forget(ShardId shard, const kv::SlotMap& slots);
  // Decides whether a message from `shard` may be delivered now. The message was published under
  // the map `slots` or an earlier one. kMissed means that the wait for a former owner has timed
  // out: the caller must disconnect the current subscribers, and need not hold the message.
  Verdict judge(Instant now, ShardId shard, const kv::SlotMap& slots);

 private:
  struct Shard {
    std::optional<kv::SlotMap> passed;
    bool has_had_stream = false;
    kv::SlotMap cleared;  // the last slot map for which judge() let this shard's messages through
    std::optional<Instant> waits_since;
    Instant lost_at = Instant::max();
  };

  std::map<ShardId, Shard> shards_;
};

}  // namespace holdfast::node
