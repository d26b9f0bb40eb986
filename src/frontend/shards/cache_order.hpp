#pragma once

#include <map>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// Ensures that a client with a cache (CLIENT TRACKING) gets the invalidations of earlier writes
// before any reply or message that may depend on those writes, even across shards.
//
// A shard orders its invalidations only with its own replies. So a reply of shard A is held until
// the pending invalidations have arrived from every other shard whose keys the client may have
// cached (a barrier; see Router). An invalidation that arrives meanwhile is sent twice: before the
// held reply, which may depend on the change, and after it, because it may contain the old value.
class CacheOrder {
 public:
  explicit CacheOrder(ConnectionContext& context);

  // Notes that the client may have cached keys of this node's shard while it was the only shard.
  void note_own_keys();
  // A reply or a message of these shards is about to be added to the output.
  void note_output(ShardSet from, bool is_cached);
  // To be called at the start and the end of a request that is split across shards, such as MGET. A
  // key that one part has read may change before the merged reply is sent, and the client would
  // then cache the old value. So if any invalidation arrives between the two calls, the keys that
  // were read are invalidated after the reply.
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
  ShardSet needed_;   // shards at which a barrier must pass before new output is sent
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
