#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <exception>
#include <mutex>
#include <string>
#include <thread>

#include "cli/import/input.hpp"
#include "cli/import/link.hpp"

namespace holdfast::cli::importing {

// A place in the replication stream of a server.
struct Position {
  std::string id = {};  // empty: there is none
  std::uint64_t offset = 0;
};

// The connection of a replica to a Redis server. The server drops a replica that does not read. So
// a thread of this class writes the replication stream to a temporary file, where it waits while
// the snapshot is loaded or the cluster is down. The functions throw LinkLost.
class ReplicaLink {
 public:
  explicit ReplicaLink(const Server& source) : link_(source) {}

  struct Answer {
    enum class Kind : std::uint8_t { kContinues, kSendsSnapshot, kForbids } kind;
    Position position = {};  // at which the stream begins
    std::string error = {};  // with kForbids
  };
  // Sends PSYNC, and asks for all that comes after the position.
  Answer attach(const Position& position);
  File receive_snapshot();

  // Begins to receive the stream, which starts at this offset.
  void start(std::uint64_t offset);
  // Returns the next bytes of the stream, or none if there are none within this time. Throws only
  // after all bytes that have arrived.
  std::string take(std::chrono::milliseconds time);
  // Tells the source that the cluster has stored the stream up to this offset.
  void acknowledge(std::uint64_t offset);

  struct Lag {
    std::uint64_t bytes = 0;    // that have arrived, and are not acknowledged
    Clock::duration time = {};  // since the first of them arrived
  };
  Lag lag();

 private:
  void receive_more();
  std::string receive_line();
  void receive_stream(const std::stop_token& stop);
  void store(std::string_view bytes);
  void send_acknowledgement();

  Link link_;
  std::string buffer_;  // has arrived, and is not used yet
  std::mutex send_mutex_;
  std::atomic<std::uint64_t> acknowledged_ = 0;

  std::mutex mutex_;  // protects the members below
  std::condition_variable changed_;
  struct Spool {
    File file = File::temporary();
    std::uint64_t size = 0;
    std::uint64_t taken = 0;
  } spool_;
  struct Arrival {
    Clock::time_point at;
    std::uint64_t begin = 0;  // offsets in the stream
    std::uint64_t end = 0;
  };
  std::deque<Arrival> arrivals_;  // that are not acknowledged completely
  std::uint64_t received_ = 0;    // the offset
  std::exception_ptr end_;
  std::jthread receiver_;
};

}  // namespace holdfast::cli::importing
