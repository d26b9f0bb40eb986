#include "sim/stale_reader.hpp"

#include <utility>

#include "resp/reply_writer.hpp"

namespace holdfast::sim {

namespace {

constexpr Duration kThinkMax = std::chrono::milliseconds(100);
constexpr Duration kTimeout = std::chrono::seconds(1);
// Nodes measure the age of their data with their own clocks, which differ in speed by up to 30 %.
constexpr int kClockFactor = 2;

}  // namespace

StaleReader::StaleReader(World& world, std::uint64_t client, unsigned keys, Rng rng)
    : world_(world), client_(client), keys_(keys), rng_(rng) {}

StaleReader::~StaleReader() {
  if (stream_ != 0) node_.streams().close_by_client(stream_);
}

void StaleReader::next() {
  if (stopped_) return;
  parser_ = resp::ReplyParser();
  read_ = {.key = "a" + std::to_string(rng_.below(keys_)),
           .value = {},
           .called = world_.now(),
           .max_stale = std::chrono::milliseconds(rng_.between(1, 2000))};
  StreamEnd& end = *this;
  node_ = world_.any_node(rng_);
  stream_ = node_.connect(end, client_);
  timers_.after(kTimeout, [this] {
    node_.streams().close_by_client(std::exchange(stream_, 0));
    finish();
  });
}

void StaleReader::finish() {
  timers_.cancel();
  timers_.after(rng_.between(Duration(0), kThinkMax), [this] { next(); });
}

void StaleReader::stream_connected(StreamId id) {
  std::string bytes;
  const std::string milliseconds = std::to_string(read_.max_stale.count() / 1000);
  const std::vector<std::string> accept_stale{"READONLY", "MAXSTALE", milliseconds};
  const std::vector<std::string> get{"GET", read_.key};
  resp::write_request(accept_stale, bytes);
  resp::write_request(get, bytes);
  node_.streams().send_to_node(id, bytes);
}

void StaleReader::stream_received(StreamId id, std::string_view bytes) {
  parser_.feed(bytes);
  while (parser_.next() == resp::ReplyParser::Event::kReply) {
    const resp::Value reply = parser_.take();
    // A status is the reply to READONLY.
    if (std::holds_alternative<resp::Value::Status>(reply.value)) continue;
    if (!reply.is_error()) {
      const auto* value = std::get_if<resp::Value::Bulk>(&reply.value);
      read_.value = value == nullptr ? std::string() : value->bytes;
      reads_.push_back(read_);
    }
    stream_ = 0;
    node_.streams().close_by_client(id);
    return finish();
  }
}

void StaleReader::stream_closed(StreamId) {
  stream_ = 0;
  finish();
}

void StaleReader::check(const std::string& key, const std::string& value,
                        const lincheck::History& operations) const {
  for (const Read& read : reads_) {
    if (read.key != key) continue;
    if (!value.starts_with(read.value)) {
      throw Monitor::Violation("a stale read of " + key + " saw a value that the key never had");
    }
    const Instant known_since = read.called - kClockFactor * read.max_stale;
    const auto known_ns = std::chrono::nanoseconds(known_since.time_since_epoch()).count();
    for (const lincheck::Operation& operation : operations) {
      const bool is_known = operation.kind == lincheck::Kind::kAppend && operation.keys[0] == key &&
                            operation.return_ns && *operation.return_ns < known_ns;
      if (!is_known || read.value.contains(operation.values[0])) continue;
      throw Monitor::Violation("a read of " + key + " with MAXSTALE " +
                               std::to_string(read.max_stale.count() / 1000) +
                               " misses an append that was acknowledged much earlier");
    }
  }
}

}  // namespace holdfast::sim
