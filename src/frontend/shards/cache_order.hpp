#pragma once

#include <map>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// Keeps a client's own cache from being older than a reply or a message of another shard.
//
// Each shard's invalidations come in order with its own replies, but not with those of the others.
// So the output is held until a barrier has passed at the other shards whose keys the client may
// have. An invalidation that comes meanwhile is sent twice: before the held output, which may
// depend on the change, and in its place, because that output may have the old value.
class CacheOrder {
 public:
  explicit CacheOrder(ConnectionContext& context);

  // The client may cache keys that it has read from this node's shard while that was the only one.
  void note_own_keys();
  // A reply or a message of these shards is about to be added to the output.
  void note_output(ShardSet from, bool is_cached);
  // The parts of a reply arrive one by one, so a key may change before the reply is complete.
  void begin_parts(std::uint64_t request);
  void end_parts(const replica::Completion& completion);
  void tracking_changed();

  // See Executor for the others.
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
  ShardSet needed_;   // by the output that is not held yet
  ShardSet awaited_;  // by the held output
  std::uint64_t barrier_ = 0;
  std::uint64_t invalidations_ = 0;
  std::map<std::uint64_t, std::uint64_t> in_parts_;  // requests, with invalidations_ at their start
  kv::KeyNames doubtful_;                            // are invalidated after the last reply
};

// Returns the shards of the store.
ShardSet all_shards(const ConnectionContext& c);

}  // namespace holdfast::frontend
