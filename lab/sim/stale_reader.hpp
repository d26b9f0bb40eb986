#pragma once

#include <string>
#include <vector>

#include "resp/reply_parser.hpp"
#include "sim/client.hpp"
#include "sim/recorder.hpp"
#include "sim/world.hpp"

namespace holdfast::sim {

// A client that accepts stale data. It sends READONLY MAXSTALE to any node and then reads a key
// whose value only changes by appends. The values are checked at the end of the run. They are not
// part of the history of operations, because stale reads are not linearizable.
class StaleReader final : public Client, private StreamEnd {
 public:
  // `keys` is Mix::keys.
  StaleReader(World& world, std::uint64_t client, unsigned keys, Rng rng);
  ~StaleReader() override;

  void start() override { next(); }
  void stop() override { stopped_ = true; }
  bool is_idle() const override { return stream_ == 0; }

  // Checks all reads of the key. Throws a Violation if a read returned a value that the key never
  // had, or one that was older than MAXSTALE allows. `value` is the key's final value, and
  // `operations` is the history of the other clients.
  void check(const std::string& key, const std::string& value,
             const lincheck::History& operations) const;

 private:
  struct Read {
    std::string key;
    std::string value;
    Instant called;
    Duration max_stale;
  };

  void next();
  void finish();
  void stream_connected(StreamId id) override;
  void stream_received(StreamId id, std::string_view bytes) override;
  void stream_closed(StreamId id) override;

  World& world_;
  std::uint64_t client_;
  unsigned keys_;
  Rng rng_;
  resp::ReplyParser parser_;
  StreamId stream_ = 0;  // zero if there is no connection
  Read read_;            // the read in progress
  std::vector<Read> reads_;
  bool stopped_ = false;
  Endpoint node_;
  Timers timers_{world_.events()};
};

}  // namespace holdfast::sim
