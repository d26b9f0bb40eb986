#include "toolsim/moving_pipeline.hpp"

#include "resp/reply_writer.hpp"

namespace holdfast::sim {

MovingPipeline::MovingPipeline(ShardedWorld& world, const MoveMonitor& moves, std::uint64_t client,
                               Counters& counters)
    : world_(world), moves_(moves), client_(client), counters_(counters), rng_(world.rng().fork()) {
  step();
}

MovingPipeline::~MovingPipeline() {
  *is_running_ = false;
  close();
}

void MovingPipeline::close() {
  if (stream_ != 0) streams_->close_by_client(std::exchange(stream_, 0));
}

void MovingPipeline::step() {
  constexpr std::uint64_t kEvent = std::uint64_t{53} << 56;  // for Events::at()
  constexpr std::size_t kUnansweredMax = 200;
  const std::uint16_t slot = key_slot(kKey);
  if (world_.events().now() >= ends_at_) close();
  if (stream_ == 0 && moves_.is_moving(slot)) {
    const ShardId owner = moves_.owner_of(slot);
    Cluster& cluster =
        world_.cluster(owner && rng_.chance(0.6) ? owner : rng_.pick(world_.shards()));
    StreamEnd& end = *this;
    streams_ = &cluster.streams();
    is_connected_ = false;
    parser_ = resp::ReplyParser();
    last_ = unanswered_ = 0;
    ends_at_ = world_.events().now() + std::chrono::seconds(3);
    stream_ = streams_->connect(end, client_, rng_.pick(cluster.nodes()));
  } else if (stream_ != 0 && is_connected_ && unanswered_ < kUnansweredMax &&
             (moves_.is_moving(slot) || unanswered_ > 0)) {
    std::string bytes;
    const bool leaves_relay = rng_.chance(0.003);
    resp::write_request(
        leaves_relay ? client::Words{"SHARD", "ONLY"} : client::Words{"INCR", std::string(kKey)},
        bytes);
    ++unanswered_;
    streams_->send_to_node(stream_, bytes);
  }
  world_.events().after(rng_.between(Duration(0), std::chrono::milliseconds(20)), kEvent,
                        [this, is_running = is_running_] {
                          if (*is_running) step();
                        });
}

void MovingPipeline::stream_received(StreamId /*id*/, std::string_view bytes) {
  parser_.feed(bytes);
  while (parser_.next() == resp::ReplyParser::Event::kReply) {
    const resp::Value reply = parser_.take();
    --unanswered_;
    if (client::is_error(reply, resp::ErrorCode::kSlotMoving))
      throw Monitor::Violation("a client got " + *client::error_in(reply));
    if (!client::number_in(reply)) continue;
    const std::uint64_t number = client::number_in(reply).value_or(0);
    if (number <= std::exchange(last_, number))
      throw Monitor::Violation("a write has overtaken an earlier one of its pipeline");
    counters_.add("moves: pipelined writes");
  }
}

}  // namespace holdfast::sim
