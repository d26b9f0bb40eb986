#pragma once

#include <map>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// Keeps a client-side cache (CLIENT TRACKING) from lagging behind another shard's reply or message.
//
// A shard's invalidations are ordered with its own replies, but not with those of other shards. So
// the output is held until a barrier (see Router) has passed at the other shards whose keys the
// client may have cached. An invalidation that arrives meanwhile is sent twice: before the held
// output, which may depend on the change, and after it, because that output may have the old value.
class CacheOrder {
 public:
  explicit CacheOrder(ConnectionContext& context);

  // Notes that the client may have cached keys of this node's shard while it was the only shard.
  void note_own_keys();
  // A reply or a message of these shards is about to be added to the output.
  void note_output(ShardSet from, bool is_cached);
  // These two bracket a request that is split into parts. A key may change before the last part is
  // answered, so if any invalidation arrives in between, a read's keys are invalidated again.
  void begin_parts(std::uint64_t request);
  void end_parts(const replica::Completion& completion);
  void tracking_changed();

  // See Executor and ShardEvents for the following functions.
  bool note_invalidation(ShardId from);
  void keys_dropped(ShardId shard);
  void shard_lost(ShardId shard);
  void shard_is_back(ShardId shard);
  void go_on();
  void end_turn();

 private:
  ShardSet cached() const;

  ConnectionContext& c_;
  ShardSet read_;  // the client has cached replies of these shards
  ShardSet lost_;
  ShardSet needed_;   // shards at which the output that is not held yet needs a barrier
  ShardSet awaited_;  // shards whose barrier the held output is waiting for
  std::uint64_t barrier_ = 0;
  std::uint64_t invalidations_ = 0;
  // Maps each unfinished split request to the value of invalidations_ at its start.
  std::map<std::uint64_t, std::uint64_t> in_parts_;
  kv::KeyNames doubtful_;  // keys to invalidate after the latest reply
};

// Returns the shards of the store.
ShardSet all_shards(const ConnectionContext& c);

}  // namespace holdfast::frontend
