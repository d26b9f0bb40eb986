#pragma once

#include <map>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// Ensures that a client with a cache (CLIENT TRACKING) gets the invalidations of earlier writes
// before any reply or message that may depend on those writes, even across shards.
//
// A shard orders its invalidations only with its own replies. So a reply of shard A is held until
// the pending invalidations have arrived from every other shard whose keys the client may have
// cached. This wait is called a barrier. An invalidation that arrives during it is sent twice:
//  - before the held reply, because that reply may depend on the change;
//  - after the held reply, because that reply may contain the key's old value.
class CacheOrder {
 public:
  explicit CacheOrder(ConnectionContext& context);

  // If the client uses CLIENT TRACKING, assumes that it has cached keys of this node's shard. This
  // is needed for reads that were made while the store had only one shard.
  void note_own_keys();
  // Call this before a reply or message from these shards is added to the output. `is_cached` means
  // that the client may cache the reply.
  void note_output(ShardSet from, bool is_cached);
  // To be called at the start and the end of a request that is split across shards, such as MGET. A
  // key that one part has read may change before the merged reply is sent, and the client would
  // then cache the old value. So if any invalidation arrives between the two calls, the keys that
  // were read are invalidated after the reply.
  void begin_parts(std::uint64_t request);
  void end_parts(const replica::Completion& completion);
  void tracking_changed();

  // Returns true if the invalidation must be sent twice: before and after the held output.
  bool note_invalidation(ShardId from);
  // The next five functions implement the callbacks of the same names in Executor and ShardEvents.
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

ShardSet all_shards(const ConnectionContext& c);

}  // namespace holdfast::frontend
