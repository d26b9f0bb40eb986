#pragma once

#include <atomic>
#include <condition_variable>
#include <list>
#include <mutex>
#include <thread>

#include "health/busy.hpp"
#include "server/net/transport.hpp"

namespace holdfast::server {

// A thread that answers health::kBusyQuestion at a port for clients while the node's own thread
// can't. During that time it reads the first bytes of each new connection. All that don't ask this
// question go on to the node with their bytes, and wait there.
class BusyResponder {
 public:
  // `plain` is the port if it has no TLS, and otherwise null. `accepted` is called in the event
  // loop of `loop`. REQUIRES: that loop outlives this object.
  BusyResponder(asio::any_io_executor loop, tcp::acceptor* plain, health::AskBusy busy,
                Transport::Accepted accepted);

  // Takes a connection after its TLS handshake, if the node is busy. May be called on any thread.
  bool try_take(Channel& channel);
  // The process has files for this many further connections.
  void set_room(std::size_t connections) { room_.store(connections, std::memory_order_relaxed); }
  void stop_accepting();

 private:
  void watch(const std::stop_token& stop);
  void accept_waiting();
  void pass_on(Channel channel);

  const asio::any_io_executor loop_;
  const health::AskBusy busy_;
  const std::shared_ptr<Transport::Accepted> accepted_;  // only the loop calls and destroys it
  std::atomic<std::size_t> room_ = 0;
  std::atomic<std::size_t> passing_ = 0;  // connections on their way to the loop
  std::mutex mutex_;                      // for the next two
  tcp::acceptor acceptor_;                // a second descriptor of the plain port
  std::list<Channel> undecided_;
  std::condition_variable_any stopped_;
  std::jthread thread_;
};

}  // namespace holdfast::server
