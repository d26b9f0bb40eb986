#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "resp/reply_parser.hpp"
#include "sim/client.hpp"
#include "sim/world.hpp"

namespace holdfast::sim {

// A client that checks the promises of docs/messages.md. All such clients increment one counter,
// and publish each new value in the same script. On each connection, the client also does one of
// these:
//
//  - It subscribes. Then it must get each value once and in order, and before a read shows it.
//  - It caches the counter (CLIENT TRACKING). Then it must be told before a read shows a new value.
class MessageClient final : public Client, private StreamEnd {
 public:
  MessageClient(World& world, std::uint64_t client, Rng rng);
  ~MessageClient() override;

  void start() override;
  void stop() override;
  bool is_idle() const override { return stream_ == 0; }

  static constexpr const char* kChannel = "numbers";

 private:
  void later(void (MessageClient::*step)());
  void send(const std::vector<std::string>& words);
  void send_next();
  void check_push(const std::vector<resp::Value>& items);
  void check_read(std::int64_t value);
  void stream_connected(StreamId id) override;
  void stream_received(StreamId id, std::string_view bytes) override;
  void stream_closed(StreamId id) override;

  World& world_;
  std::uint64_t client_;
  Rng rng_;
  resp::ReplyParser parser_;
  StreamId stream_ = 0;  // zero if there is no connection
  bool subscribes_ = false;
  bool is_listening_ = false;          // the node has confirmed the subscription, or the tracking
  std::optional<std::int64_t> known_;  // the counter's value, as far as this connection was told
  std::int64_t last_message_ = 0;
  Endpoint node_;
  Timers timers_{world_.events()};
};

}  // namespace holdfast::sim
