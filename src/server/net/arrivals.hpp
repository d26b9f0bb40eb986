#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "server/net/event_loop.hpp"

namespace holdfast::server {

// Ensures that if client A disconnects before client B sends a request, the node learns of the
// close first. epoll's event order is not enough: a close may be queued behind unread input, or
// happen between epoll_wait() and a read. So input takes three steps:
// 1. The bytes of one or more reads are buffered.
// 2. The kernel is polled for closed connections, which are reported.
// 3. The buffered bytes are delivered.
//
// A close also wakes the event loop by itself, because the node may not be reading that socket.
//
// REQUIRES: all calls come from the node's event loop.
class Arrivals final : private Poller::Events {
 public:
  // Calls `report` when the peer closes a connection, or when a listening socket has a new
  // connection. Listeners are watched because a client may connect and close before it is accepted.
  class Watch final : private Poller::Events {
   public:
    enum class Of : bool { kConnection, kListener };
    Watch(Arrivals& arrivals, int socket, Of kind, std::function<void()> report);

   private:
    void ready(bool /*is_broken*/) override { report_(); }

    std::function<void()> report_;
    Poller::Registration registration_;
  };

  class Receiver {
   public:
    virtual ~Receiver() = default;
    virtual void take_input(std::string_view bytes) = 0;
  };

  explicit Arrivals(EventLoop& loop);

  // Polls the kernel, and calls `report` of each Watch that has a closed or new connection.
  void report_closes() { closes_.report_new(); }
  // Buffers bytes that were just read. REQUIRES: the receiver lives until the next deliver().
  void add(Receiver& receiver, std::string_view bytes);
  // Reports the closed connections, and then delivers all buffered input.
  void deliver();
  // Delivers this receiver's buffered input immediately.
  void deliver_to(Receiver& receiver);

 private:
  struct Input {
    Receiver* receiver = nullptr;  // null once the bytes are delivered
    std::size_t offset = 0;
    std::size_t size = 0;
  };

  void ready(bool /*is_broken*/) override { report_closes(); }
  void hand_over(Input& input);

  const EventLoop& loop_;
  Poller closes_;
  Poller::Registration closes_in_loop_;
  std::vector<Input> inputs_;
  std::string bytes_;
};

}  // namespace holdfast::server
