#pragma once

#include <memory>
#include <optional>
#include <string>

#include "frontend/requests/connection_context.hpp"
#include "frontend/requests/subscription_changes.hpp"

namespace holdfast::frontend {

// Handles one connection's subscriptions (SUBSCRIBE), and remembers the keys in its client-side
// cache (CLIENT TRACKING).
class Subscriber {
 public:
  explicit Subscriber(ConnectionContext& context) : c_(context) {}

  // Runs SUBSCRIBE, UNSUBSCRIBE, or their variants for patterns and shard channels.
  Verdict run(const LocalCommand& command, kv::Args args);
  static std::optional<kv::Reply> refuse_long_pattern(const LocalCommand& command, kv::Args args);
  // These two finish a request that changes subscriptions. The ReplyQueue writes no reply for such
  // a request, so they send the reply themselves, in the same way as a published message.
  void finish(const ReplyQueue::Subscribe& subscribe, const kv::Reply& reply);
  void finish(const ReplyQueue::Exec& exec, kv::Reply reply);
  // How the last transaction changed the subscriptions. Null if it did not, or if the client has
  // sent another command since.
  const SubscriptionChanges* changes() const { return changes_.get(); }
  void forget_changes() { changes_.reset(); }

  // Unsubscribes the client from a shard channel whose slot has moved.
  void leave_shard_channel(std::string_view channel);
  void remember_keys(const kv::KeyNames& keys);
  // Replaces each kv::Reply::Receivers by the number of subscribers. As in Redis Cluster, the
  // number for a client in cluster mode covers only this node.
  void count_receivers(kv::Reply& reply) const;

 private:
  // Executes the command, and returns the encoded confirmations. If changes_ is set, `position` is
  // the command's index in its transaction.
  std::string change_subscriptions(const LocalCommand& command, kv::Args args,
                                   std::size_t position = 0);
  void confirm(const LocalCommand& command, std::optional<std::string_view> name,
               std::string& out) const;

  ConnectionContext& c_;
  std::unique_ptr<SubscriptionChanges> changes_;
};

}  // namespace holdfast::frontend
