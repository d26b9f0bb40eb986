#pragma once

#include "resp/reply_parser.hpp"
#include "toolsim/move_monitor.hpp"

namespace holdfast::sim {

// Sends INCR after INCR for one key while its slot moves, without waiting for replies. Those that
// are executed must be so in their order, and none may get TRYAGAIN because of the move.
class MovingPipeline final : private StreamEnd {
 public:
  static constexpr std::string_view kKey = "{k0}pipeline";

  MovingPipeline(ShardedWorld& world, const MoveMonitor& moves, std::uint64_t client,
                 Counters& counters);
  ~MovingPipeline() override;
  MovingPipeline(const MovingPipeline&) = delete;
  MovingPipeline& operator=(const MovingPipeline&) = delete;

 private:
  void step();
  void close();
  void stream_connected(StreamId /*id*/) override { is_connected_ = true; }
  void stream_received(StreamId id, std::string_view bytes) override;
  void stream_closed(StreamId /*id*/) override { stream_ = 0; }

  ShardedWorld& world_;
  const MoveMonitor& moves_;
  std::uint64_t client_;
  Counters& counters_;
  Rng rng_;
  Streams* streams_ = nullptr;
  StreamId stream_ = 0;
  bool is_connected_ = false;
  Instant ends_at_;
  resp::ReplyParser parser_;
  std::uint64_t last_ = 0;
  std::size_t unanswered_ = 0;
  std::shared_ptr<bool> is_running_ = std::make_shared<bool>(true);
};

}  // namespace holdfast::sim
