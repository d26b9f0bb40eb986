#pragma once

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// Ensures that a client gets exactly the messages published after it has subscribed. SUBSCRIBE and
// similar commands are held until:
// - the other shards know the channels or patterns, and
// - this node has delivered those shards' earlier messages.
//
// The command does not wait for an unreachable shard. Until that shard is reported as reachable
// again, a message from it may predate the subscription. Such a message disconnects the client.
class SubscriptionStart {
 public:
  explicit SubscriptionStart(ConnectionContext& context) : c_(context) {}

  // Returns false if the command subscribes and must still be held. It is then offered again later.
  // REQUIRES: `call` is a local command, or EXEC.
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
  // The id from Router::begin_barrier(). That barrier has passed once all shards know the new
  // subscriptions. The id is zero unless a subscribing command is held or running.
  std::uint64_t barrier_ = 0;
  std::uint64_t held_ = 0;  // the subscribing command's number in the ReplyQueue
  ShardSet unconfirmed_;
};

}  // namespace holdfast::frontend
