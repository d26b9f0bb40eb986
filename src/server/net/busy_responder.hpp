#pragma once

#include <atomic>
#include <list>
#include <mutex>
#include <optional>

#include "health/busy.hpp"
#include "server/net/periodic_thread.hpp"
#include "server/net/transport.hpp"

namespace holdfast::server {

// A thread that answers health::kBusyQuestion on a client port while the node's thread is busy.
// During that time it reads the first bytes of each new connection. Connections that send anything
// else are queued for the node, along with those bytes.
class BusyResponder {
 public:
  // `plain` is the port's acceptor, or null if the port uses TLS. `accepted` is called in `loop`.
  // REQUIRES: the loop outlives this object.
  BusyResponder(asio::any_io_executor loop, tcp::acceptor* plain, health::AskBusy busy,
                Transport::Accepted accepted);

  // Offers a connection that has finished its TLS handshake. If the node is busy, this moves from
  // `channel` and returns true. May be called on any thread.
  bool try_take(Channel& channel);
  // Sets how many more connections the process has file descriptors for.
  void set_room(std::size_t connections) { room_.store(connections, std::memory_order_relaxed); }
  void stop_accepting();

 private:
  void look();
  void accept_waiting();
  void pass_on(Channel channel);

  const asio::any_io_executor loop_;
  const health::AskBusy busy_;
  const std::shared_ptr<Transport::Accepted> accepted_;  // called and destroyed only in `loop_`
  std::atomic<std::size_t> room_ = 0;
  std::atomic<std::size_t> passing_ = 0;  // connections on their way to the loop
  std::mutex mutex_;                      // guards `acceptor_` and `undecided_`
  tcp::acceptor acceptor_;                // a duplicate descriptor of the plaintext listener
  std::list<Channel> undecided_;
  std::optional<PeriodicThread> thread_;
};

}  // namespace holdfast::server
