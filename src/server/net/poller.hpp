#pragma once

#include <sys/epoll.h>

#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include "base/time.hpp"
#include "storage/disk/descriptor.hpp"

namespace holdfast::server {

// Takes the result of a system call that opens a descriptor, and throws if the call has failed.
storage::Descriptor descriptor_or_throw(int fd, const char* call);

// Watches many sockets with few system calls. Asio makes a system call for each wait on a socket.
// Here a socket stays registered with epoll, and one call in each turn finds all sockets that are
// ready.
class Poller {
 public:
  class Events {
   public:
    virtual ~Events() = default;
    // When the turn began, the socket was ready for the operation that it is watched for, or it
    // was broken.
    virtual void ready(bool is_broken) = 0;
  };
  enum class Interest : std::uint32_t {
    kNothing = 0,
    kInput = EPOLLIN,
    kOutput = EPOLLOUT,
    kBoth = EPOLLIN | EPOLLOUT,
    kNewInput = EPOLLIN | EPOLLET,        // is reported once, even if it is not read
    kHangUp = EPOLLRDHUP | EPOLLONESHOT,  // the other side has closed, even if input is unread
  };
  // An urgent socket does not wait behind others. If a turn has no time for all sockets, the urgent
  // ones are reported whether they are ready or not.
  enum class Urgency : std::uint8_t { kNormal, kUrgent };

  // Reports one socket, which must be closed when the object is destroyed. That may happen in any
  // call of Events::ready(). REQUIRES: the poller outlives this object.
  class Registration {
   public:
    Registration(Poller& poller, int socket, Events& events, Urgency urgency = Urgency::kNormal);
    ~Registration();
    Registration(const Registration&) = delete;
    Registration& operator=(const Registration&) = delete;

    // Returns false if the kernel refuses, for example because it has no memory left.
    [[nodiscard]] bool set(Interest interest);
    Interest interest() const { return interest_; }

   private:
    friend class Poller;
    Poller& poller_;
    Events& events_;
    // The socket in the low half. The high half tells it from earlier sockets with that number.
    std::uint64_t id_;
    Interest interest_ = Interest::kNothing;
    bool is_registered_ = false;
  };

  Poller();

  // Another Poller can watch this descriptor, which has input while a socket is ready.
  int fd() const { return epoll_.get(); }
  // Waits until a socket is ready, at most until `deadline`, and reports sockets for a few
  // milliseconds. Returns how many were ready.
  std::size_t report(Instant deadline);
  // Reports the sockets that are ready by now, of which there are at most `sockets`.
  void report_all(std::size_t sockets);
  // The same if no socket is reported twice. It takes one system call if none is ready.
  void report_new();

 private:
  void collect(int timeout_ms);
  void report_next();
  void report_to(std::uint64_t id, bool is_broken);

  storage::Descriptor epoll_;
  std::vector<Registration*> watches_;  // by socket
  std::vector<std::uint64_t> urgent_;   // ids
  std::uint32_t generation_ = 0;
  bool is_crowded_ = false;            // the last call of epoll_wait() has filled ready_
  std::span<epoll_event> unreported_;  // the events in ready_ that were not reported yet
  std::array<epoll_event, 256> ready_;
};

}  // namespace holdfast::server
