#pragma once

#include "sim/clerk_client.hpp"
#include "toolsim/sharded_world.hpp"

namespace holdfast::sim {

// A clerk publishes 1, 2, 3 and so on, while a subscriber listens at any node of any shard. As long
// as its connection lasts, it must get each number once and in order.
class FarSubscriber final : private StreamEnd {
 public:
  FarSubscriber(ShardedWorld& world, std::uint64_t client, Counters& counters);
  ~FarSubscriber() override;
  FarSubscriber(const FarSubscriber&) = delete;
  FarSubscriber& operator=(const FarSubscriber&) = delete;

  // Throws unless the subscriber gets a message that is published from now on.
  void await_message();
  void stop();

 private:
  void publish();
  void subscribe();
  void later(void (FarSubscriber::*step)());

  void stream_connected(StreamId id) override;
  void stream_received(StreamId id, std::string_view bytes) override;
  void stream_closed(StreamId id) override;

  ShardedWorld& world_;
  std::uint64_t client_;
  Counters& counters_;
  Rng rng_;
  std::optional<ClerkDriver> publisher_;
  bool has_failed_ = false;  // the last message
  Streams* streams_ = nullptr;
  StreamId stream_ = 0;
  resp::ReplyParser parser_;
  std::optional<std::uint64_t> last_;  // on this connection
  std::uint64_t published_ = 0;        // the highest acknowledged number
  std::uint64_t received_ = 0;
  std::shared_ptr<bool> is_running_ = std::make_shared<bool>(true);
};

}  // namespace holdfast::sim
