#pragma once

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// Holds SUBSCRIBE and similar commands until the other shards know the channels or patterns, and
// this node has delivered those shards' earlier messages. So the client gets exactly the messages
// published after it subscribed.
//
// A shard that is down is not awaited. If that shard sends a message before it is known to be back,
// the message may predate the subscription, so the client is disconnected.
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
  // The Router barrier that tells when all shards know the new subscriptions. It is zero unless a
  // subscribing command is held or running.
  std::uint64_t barrier_ = 0;
  std::uint64_t held_ = 0;  // the subscribing command's number in the ReplyQueue
  ShardSet unconfirmed_;
};

}  // namespace holdfast::frontend
