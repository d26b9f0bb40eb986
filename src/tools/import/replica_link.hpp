#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>

#include "tools/import/input.hpp"
#include "tools/import/servers.hpp"

namespace holdfast::tools::importing {

// The source lists the tool as a replica with this port. Nothing listens there, so a sentinel
// considers the replica down, and neither promotes it nor waits for it.
inline constexpr const char* kAnnouncedPort = "1";

// A place in the replication stream of a server.
struct Position {
  std::string id = {};  // the replication id; empty if there is no position
  std::uint64_t offset = 0;
};

// The source does not allow PSYNC, or can't make a snapshot.
struct NoSnapshot : Failure {
  using Failure::Failure;
};

// A replica's connection to a Redis server. The server drops a replica that does not read, so a
// background task buffers the replication stream in a temporary file while the snapshot is loaded
// or the target is down. The functions throw LinkLost.
class ReplicaLink {
 public:
  ReplicaLink(Environment& environment, Link source)
      : environment_(environment), link_(std::move(source)) {}

  struct Answer {
    bool sends_snapshot = false;
    Position position = {};  // where the stream begins
  };
  // Sends PSYNC, and asks for all that comes after the position. Throws NoSnapshot if the server
  // refuses.
  Answer attach(const Position& position);
  File receive_snapshot();

  // Begins to receive the stream, which starts at this offset.
  void start(std::uint64_t offset);
  // Returns the next bytes of the stream, or "" after the timeout `time`. A lost connection throws
  // only once all buffered bytes have been returned.
  std::string take(std::chrono::milliseconds time);
  // Like take(), but consumes nothing, and starts `skipped` bytes further into the stream.
  std::string peek(std::uint64_t skipped, std::chrono::milliseconds time);
  // Tells the source that the target has stored the stream up to this offset.
  void acknowledge(std::uint64_t offset);

  struct Lag {
    std::uint64_t bytes = 0;  // received, but not yet acknowledged
    Duration time = {};       // the age of the oldest unacknowledged byte
  };
  Lag lag();

 private:
  void receive_more();
  std::string receive_line();
  void receive_stream(Environment& own);
  void store(Environment& own, std::string_view bytes);

  Environment& environment_;
  // After start(), only the task `receiver_` uses link_ and buffer_.
  Link link_;
  std::string buffer_;  // received bytes that are not processed yet
  std::atomic<std::uint64_t> acknowledged_ = 0;

  std::mutex mutex_;  // protects the members below
  File spool_ = File::temporary(environment_);
  std::uint64_t taken_ = 0;  // the offset in spool_ at which take() continues
  struct Arrival {
    Instant at;
    std::uint64_t begin = 0;  // offsets in the stream
    std::uint64_t end = 0;
  };
  std::deque<Arrival> arrivals_;  // the received ranges that are not fully acknowledged
  std::uint64_t received_ = 0;    // the stream offset after the last received byte
  std::unique_ptr<Task> receiver_;
};

}  // namespace holdfast::tools::importing
