#include "sim/message_client.hpp"

#include <utility>

#include "resp/reply_writer.hpp"

namespace holdfast::sim {

MessageClient::MessageClient(World& world, std::uint64_t client, Rng rng)
    : world_(world), client_(client), rng_(rng) {
  world.moves().keep_moving("number");
}

MessageClient::~MessageClient() {
  stop();
}

void MessageClient::start() {
  parser_ = resp::ReplyParser();
  subscribes_ = rng_.chance(0.5);
  is_listening_ = false;
  known_.reset();
  last_message_ = 0;
  StreamEnd& end = *this;
  node_ = world_.any_node(rng_);
  stream_ = node_.connect(end, client_);
}

void MessageClient::stop() {
  timers_.cancel();
  if (stream_ != 0) node_.streams().close_by_client(std::exchange(stream_, 0));
}

// The step is left out if the connection ends before it.
void MessageClient::later(void (MessageClient::*step)()) {
  const Duration pause = rng_.between(Duration(0), std::chrono::milliseconds(200));
  timers_.after(pause, [this, step] { (this->*step)(); });
}

void MessageClient::send(const std::vector<std::string>& words) {
  std::string bytes;
  resp::write_request(words, bytes);
  node_.streams().send_to_node(stream_, bytes);
}

void MessageClient::send_next() {
  if (!is_listening_ && subscribes_) return send({"SUBSCRIBE", kChannel});
  if (!is_listening_) return send({"CLIENT", "TRACKING", "ON"});
  // The reply to PING is complete first, and must not delay the pushes that belong before GET's.
  if (rng_.chance(0.3)) return node_.streams().send_to_node(stream_, "GET number\r\nPING\r\n");
  if (rng_.chance(0.6)) return send({"GET", "number"});
  send({"EVAL", "redis.call('publish', 'numbers', redis.call('incr', KEYS[1]))", "1", "number"});
}

void MessageClient::stream_connected(StreamId) {
  send({"HELLO", "3"});
}

void MessageClient::stream_received(StreamId, std::string_view bytes) {
  parser_.feed(bytes);
  while (parser_.next() == resp::ReplyParser::Event::kReply) {
    const resp::Value reply = parser_.take();
    if (const auto* push = std::get_if<resp::Value::Push>(&reply.value)) {
      check_push(push->items);
      continue;
    }
    if (reply == resp::Value{resp::Value::Status{"PONG"}}) continue;
    if (const auto* bulk = std::get_if<resp::Value::Bulk>(&reply.value)) {
      check_read(std::stoll(bulk->bytes));
    }
    if (std::holds_alternative<resp::Value::Status>(reply.value)) is_listening_ = true;
    later(&MessageClient::send_next);
  }
}

void MessageClient::check_push(const std::vector<resp::Value>& items) {
  const auto text = [&](std::size_t at) {
    return std::get<resp::Value::Bulk>(items.at(at).value).bytes;
  };
  world_.counters().add("pushes: " + text(0));
  if (text(0) == "invalidate") return known_.reset();
  if (text(0) == "subscribe") {
    is_listening_ = true;
    return later(&MessageClient::send_next);
  }
  const std::int64_t value = std::stoll(text(2));
  if (value == std::exchange(last_message_, value))
    throw Monitor::Violation("a subscriber got a message twice");
  if (known_ && value != *known_ + 1) {
    throw Monitor::Violation("a subscriber got message " + text(2) + " after " +
                             std::to_string(*known_));
  }
  known_ = value;
}

void MessageClient::check_read(std::int64_t value) {
  if (known_ && value != *known_) {
    throw Monitor::Violation(std::string(subscribes_ ? "a subscriber" : "a client with a cache") +
                             " was not told that a value changed from " + std::to_string(*known_) +
                             " to " + std::to_string(value));
  }
  known_ = value;
}

void MessageClient::stream_closed(StreamId) {
  stream_ = 0;
  timers_.cancel();
  later(&MessageClient::start);
}

}  // namespace holdfast::sim
