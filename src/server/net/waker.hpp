#pragma once

#include <atomic>

#include "server/net/asio.hpp"

namespace holdfast::server {

// Wakes the event loop from other threads. asio::post() wakes the loop while it holds a mutex that
// the loop needs first, which costs two more context switches if both threads share a processor.
class Waker {
 public:
  explicit Waker(const asio::any_io_executor& executor);

  // May be called on any thread. Several calls before the loop wakes cause one wakeup.
  void wake();
  // Between these two calls, wake() may do nothing. So after unmute(), the loop must look for the
  // work that other threads have given it.
  void mute() { is_woken_ = true; }
  void unmute() { is_woken_ = false; }

 private:
  void listen();

  asio::posix::stream_descriptor event_;
  std::atomic<bool> is_woken_ = false;
};

}  // namespace holdfast::server
