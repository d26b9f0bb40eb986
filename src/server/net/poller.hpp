#pragma once

#include <sys/epoll.h>

#include <array>
#include <cstdint>
#include <span>

#include "server/net/asio.hpp"

namespace holdfast::server {

// Watches many sockets with few system calls. Asio makes a system call for each wait on a socket.
// Here a socket stays registered with epoll, and one call in each turn finds all sockets that are
// ready.
class Poller {
 public:
  class Events {
   public:
    virtual ~Events() = default;
    // When the turn began, the socket with this id was ready for the operation that it is watched
    // for, or it was broken.
    virtual void ready(std::uint64_t id, bool is_broken) = 0;
  };
  enum class Interest : std::uint32_t {
    kNothing = 0,
    kInput = EPOLLIN,
    kOutput = EPOLLOUT,
    kBoth = EPOLLIN | EPOLLOUT
  };

  Poller(const asio::any_io_executor& executor, Events& events);

  // Watches the socket for `interest`, and for nothing else, until the next call or until the
  // socket is closed. `is_new` is true at the first call for a socket. Returns false if the kernel
  // refuses to watch the socket, for example because it has no memory left.
  [[nodiscard]] bool watch(int socket, std::uint64_t id, Interest interest, bool is_new);
  auto executor() { return epoll_.get_executor(); }
  // Reports the sockets that are ready by now, of which there are at most `sockets`.
  void report_all(std::size_t sockets);
  // To be called once in each turn, so that the next turn looks for ready sockets again.
  void end_turn();

 private:
  void wait();
  void report();
  void collect();
  void report_next();

  asio::posix::stream_descriptor epoll_;
  Events& events_;
  std::array<epoll_event, 256> ready_;
  std::span<epoll_event> unreported_;  // the events in ready_ that were not reported yet
  bool is_waiting_ = false;
};

}  // namespace holdfast::server
