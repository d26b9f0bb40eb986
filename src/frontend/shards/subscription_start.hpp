#pragma once

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// Holds a command that subscribes until the other shards know the names, and this node has
// delivered their earlier messages. So the client gets exactly the later ones.
//
// A shard that is down is not awaited. If it sends a message before it is known to be back, that
// may be older than the subscription, and the client is disconnected.
class SubscriptionStart {
 public:
  explicit SubscriptionStart(ConnectionContext& context) : c_(context) {}

  // See Executor. The call is a local command, or EXEC.
  bool admits(const ClientCall& call);
  bool is_waiting() const;
  bool admits_message(ShardId from);
  void shard_lost(ShardId shard) {
    if (barrier_ != 0) unconfirmed_.set(shard.value());
  }
  void shard_is_back(ShardId shard) { unconfirmed_.reset(shard.value()); }
  void go_on();

 private:
  ConnectionContext& c_;
  std::uint64_t barrier_ = 0;  // is zero unless a command is held or under way
  std::uint64_t held_ = 0;     // the number of that command in the ReplyQueue
  ShardSet unconfirmed_;
};

}  // namespace holdfast::frontend
