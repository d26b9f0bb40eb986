#include "frontend/requests/messenger.hpp"

#include <string>

#include "frontend/requests/reporting.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::frontend {

bool Messenger::send_monitor_line(std::string_view line) {
  if (!c_.client.is_monitor || c_.client.closing || c_.out.overflowed) return false;
  std::string message;
  resp::ReplyWriter(message, c_.client.protocol).status(line);
  c_.out.replies.put_message(message, c_.out.bytes.text());
  return true;
}

// The message is that of Redis Enterprise: ["MOVING", number, seconds, "host:port" or null].
bool Messenger::announce_move(const Address& address, std::int64_t seconds, std::int64_t number) {
  // A client that is given an address keeps it, and never returns to the DNS name or load balancer
  // that it used before. So an address is sent only if the setting announce-moves allows that.
  const bool can_be_told = c_.client.wants_moves && c_.client.protocol == resp::Protocol::kResp3 &&
                           (c_.client.wants_no_address || c_.settings.announces_moves);
  if (!can_be_told || c_.client.closing || c_.out.overflowed) return false;
  std::string message;
  resp::ReplyWriter writer(message, c_.client.protocol);
  writer.push(4);
  writer.bulk("MOVING");
  writer.integer(number);
  writer.integer(seconds);
  if (c_.client.wants_no_address) {
    writer.null();
  } else {
    writer.bulk(address.to_string());
  }
  c_.out.replies.put_message(message, c_.out.bytes.text());
  return true;
}

void Messenger::push(Instant now, Push& message, ShardId from) {
  c_.now = now;
  if (c_.client.closing || c_.out.overflowed) return;
  // If the message can't be delivered, close the connection. On an open connection, a later reply
  // could show a change whose message the client has missed.
  if (!c_.executor->admits_message(from)) return drop_output_();
  c_.out.put(message, c_.client.protocol);
  if (report_if_slow_reader(c_)) drop_output_();
}

void Messenger::invalidate(Instant now, kv::Args keys, bool is_redirected, bool is_also_early) {
  c_.now = now;
  const bool has_pushes = c_.client.protocol == resp::Protocol::kResp3;
  if (has_pushes || (is_redirected && c_.services.shared.subscriptions.has_client(c_.client.id))) {
    std::string message;
    resp::ReplyWriter writer(message, c_.client.protocol);
    writer.push(has_pushes ? 2 : 3);
    // A client with RESP2 gets the invalidation as a message from a channel.
    if (!has_pushes) writer.bulk("message");
    writer.bulk(has_pushes ? "invalidate" : "__redis__:invalidate");
    keys.empty() ? writer.null() : writer.array(keys.size());
    for (const std::string_view key : keys) writer.bulk(key);
    if (is_also_early) c_.out.early += message;
    c_.send(message);
  }
  if (!c_.client.closing && report_if_slow_reader(c_)) drop_output_();
}

void Messenger::leave_shard_channel(Instant now, std::string_view channel) {
  c_.now = now;
  subscriber_.leave_shard_channel(channel);
}

void Messenger::redirect_broke(Instant now) {
  c_.now = now;
  if (std::exchange(c_.client.tracking.has_broken_redirect, true)) return;
  if (c_.client.protocol != resp::Protocol::kResp3) return;
  std::string message;
  resp::ReplyWriter writer(message, c_.client.protocol);
  writer.push(2);
  writer.bulk("tracking-redir-broken");
  writer.integer(static_cast<std::int64_t>(c_.client.tracking.redirect));
  c_.send(message);
}

}  // namespace holdfast::frontend
