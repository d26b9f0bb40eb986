#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

#include "frontend/replies/push.hpp"
#include "frontend/requests/subscriber.hpp"

namespace holdfast::frontend {

// Lets the node send a client the messages that are not replies: Pub/Sub messages, cache
// invalidations, the lines of MONITOR, and maintenance notifications.
class Messenger {
 public:
  // `drop_output` closes the connection. It is called if the client can't take a message.
  Messenger(ConnectionContext& context, Subscriber& subscriber, std::function<void()> drop_output)
      : c_(context), subscriber_(subscriber), drop_output_(std::move(drop_output)) {}

  // Sends a line of MONITOR's output to the client. Returns false if the client did not send
  // MONITOR, or if the connection is closing.
  bool send_monitor_line(std::string_view line);
  // Tells the client to reconnect to `address` within `seconds`. `number` identifies the message.
  // The address is left out if the client has asked for that. Sends nothing and returns false if:
  // - the client did not ask for such messages (CLIENT MAINT_NOTIFICATIONS, with RESP3),
  // - the client wants an address, but Settings::announces_moves is off, or
  // - the connection is closing.
  bool announce_move(const Address& address, std::int64_t seconds, std::int64_t number);
  // Sends a published message. `from` is the shard whose log has it, or zero for this node's shard.
  void push(Instant now, Push& message, ShardId from = {});
  // Returns the subscription changes made by the client's last answered transaction. Returns null
  // if there were none, or if the client has sent another command since.
  const SubscriptionChanges* subscription_changes() const { return subscriber_.changes(); }
  // Tells the client that these keys may have changed, or any key if `keys` is empty. With
  // `is_redirected`, the message is for another client's cache (CLIENT TRACKING REDIRECT).
  void invalidate(Instant now, kv::Args keys, bool is_redirected, bool is_also_early = false);
  // Returns whether an invalidation from the shard `from` must be sent twice: before and after the
  // unsent replies. Call this before each invalidation for this client's cache, and pass the result
  // to invalidate() as `is_also_early`.
  bool note_invalidation(ShardId from) { return c_.executor->note_invalidation(from); }
  // Unsubscribes the client from a shard channel whose slot has moved to another shard.
  void leave_shard_channel(Instant now, std::string_view channel);
  // Called when the target of this client's CLIENT TRACKING REDIRECT has disconnected.
  void redirect_broke(Instant now);

 private:
  ConnectionContext& c_;
  Subscriber& subscriber_;
  std::function<void()> drop_output_;
};

}  // namespace holdfast::frontend
