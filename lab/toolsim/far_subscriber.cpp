#include "toolsim/far_subscriber.hpp"

#include "resp/reply_writer.hpp"

namespace holdfast::sim {

namespace {

constexpr const char* kNumberScript =
    "local n = redis.call('incr', KEYS[1]) redis.call('publish', 'numbers', n) return n";

}  // namespace

FarSubscriber::FarSubscriber(ShardedWorld& world, std::uint64_t client, Counters& counters)
    : world_(world), client_(client), counters_(counters), rng_(world.rng().fork()) {
  publish();
  subscribe();
}

FarSubscriber::~FarSubscriber() {
  stop();
}

void FarSubscriber::stop() {
  *is_running_ = false;
  if (stream_ != 0) streams_->close_by_client(std::exchange(stream_, 0));
}

void FarSubscriber::await_message() {
  world_.await([this, before = published_] { return received_ > before + 1; },
               "a subscriber gets no messages after healing");
}

void FarSubscriber::later(void (FarSubscriber::*step)()) {
  constexpr std::uint64_t kEvent = std::uint64_t{51} << 56;  // for Events::at()
  const Duration pause = rng_.between(Duration(0), std::chrono::milliseconds(200));
  world_.events().after(pause, kEvent, [this, step, is_running = is_running_] {
    if (*is_running) (this->*step)();
  });
}

// After a failure, a new Clerk gets the present addresses: all earlier nodes may have been removed.
// Database 1 never moves, which matters because each shard has an order of its own.
void FarSubscriber::publish() {
  if (!publisher_ || has_failed_) {
    publisher_.emplace(world_.cluster(kHomeShard), client_,
                       client::ClerkOptions{.deadline = std::chrono::seconds(5),
                                            .try_timeout = std::chrono::seconds(1),
                                            .seed = rng_.seed() | 1,
                                            .database = 1});
  }
  publisher_->start(client::ClerkCore::Kind::kWrite, {"EVAL", kNumberScript, "1", "number"},
                    [this](const client::ClerkResult& result) {
                      has_failed_ = !result;
                      if (result) published_ = client::number_in(*result).value_or(0);
                      later(&FarSubscriber::publish);
                    });
}

void FarSubscriber::subscribe() {
  Cluster& cluster = world_.cluster(rng_.pick(world_.shards()));
  parser_ = resp::ReplyParser();
  last_.reset();
  streams_ = &cluster.streams();
  StreamEnd& end = *this;
  stream_ = streams_->connect(end, client_, rng_.pick(cluster.nodes()));
  // A connection that a fault has made silent would never end.
  world_.events().after(std::chrono::seconds(8), 0,
                        [this, id = stream_, streams = streams_, is_running = is_running_] {
                          if (!*is_running || id != stream_ || streams != streams_) return;
                          streams_->close_by_client(id);
                          stream_closed(id);
                        });
}

void FarSubscriber::stream_connected(StreamId id) {
  std::string bytes;
  resp::write_request(client::Words{"SUBSCRIBE", "numbers"}, bytes);
  streams_->send_to_node(id, bytes);
}

void FarSubscriber::stream_received(StreamId id, std::string_view bytes) {
  parser_.feed(bytes);
  while (parser_.next() == resp::ReplyParser::Event::kReply) {
    const resp::Value reply = parser_.take();
    if (reply.is_error()) return streams_->close_by_client(id), stream_closed(id);
    const auto& items = client::items_in(reply);
    if (items.size() != 3 || client::text_in(items[0]) != "message") continue;
    received_ = std::stoull(client::text_in(items[2]));
    if (last_ && received_ != *last_ + 1) {
      throw Monitor::Violation("a subscriber got message " + std::to_string(received_) + " after " +
                               std::to_string(*last_));
    }
    last_ = received_;
    counters_.add("shards: messages received");
  }
}

void FarSubscriber::stream_closed(StreamId /*id*/) {
  stream_ = 0;
  later(&FarSubscriber::subscribe);
}

}  // namespace holdfast::sim
