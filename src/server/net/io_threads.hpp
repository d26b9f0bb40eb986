#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "node/core/environment.hpp"
#include "server/net/io_thread.hpp"

namespace holdfast::server {

// The number of I/O threads for a process that may use this many processors.
std::size_t default_io_threads(std::size_t processors);

// The node's side of the I/O threads. To the node, each of their sockets is a ClientStream like any
// other. All functions must be called in the node's event loop.
class IoThreads {
 public:
  // Returns the receiver of the stream's events, or null if the callback has closed the stream.
  using Accept = std::function<std::unique_ptr<ClientSession::Events>(node::ClientStream&)>;

  // `loop` is the node's event loop. REQUIRES: `count` is not zero.
  IoThreads(EventLoop& loop, Arrivals& arrivals, std::size_t count);
  ~IoThreads();
  IoThreads(const IoThreads&) = delete;
  IoThreads& operator=(const IoThreads&) = delete;

  // Gives the socket to the thread with the fewest sockets.
  void add(std::unique_ptr<ClientSocket> socket, const Accept& accept);
  std::size_t sockets() const { return streams_.size(); }
  // Call this before each event-loop turn. Returns the deadline for the loop's wait.
  // `expects_answers` means that the node is waiting for replies from other nodes.
  Instant prepare_wait(bool expects_answers);
  // Passes the threads' reports to the node. Call this at the start of each event-loop turn. The
  // close of one connection is delivered before any later input of the others; see Arrivals.
  void deliver();
  // Gives the threads what the node has sent. To be called before the node's thread waits.
  void hand_over();

 private:
  class Stream;
  struct Lane;

  void collect();
  void deliver(IoThread::Report report);
  void deliver_closes();
  void read_arrived(std::uint64_t id);

  Waker waker_;
  Arrivals& arrivals_;
  std::vector<std::unique_ptr<Lane>> lanes_;  // one for each thread
  boost::unordered_flat_map<std::uint64_t, std::unique_ptr<Stream>> streams_;
  std::vector<IoThread::Report> reports_;
  std::size_t delivered_ = 0;  // the number of leading `reports_` already delivered
  // The number of leading `reports_` that may be delivered. A report is cleared by checking for
  // closed connections after it has arrived. That way it can't overtake an earlier close.
  std::size_t cleared_ = 0;
  std::deque<std::uint64_t> closing_;  // streams whose end has not been delivered yet, in order
  bool is_busy_ = false;               // there were reports in this event-loop turn
  bool has_caught_up_ = false;         // IoThread::catch_up() was called in this turn
  std::uint64_t last_id_ = 0;
};

}  // namespace holdfast::server
