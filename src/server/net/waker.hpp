#pragma once

#include <atomic>

#include "server/net/poller.hpp"

namespace holdfast::server {

// Ends the wait of a Poller from other threads. It takes no lock: a thread that is woken under a
// lock costs two more context switches if both threads share a processor.
class Waker final : private Poller::Events {
 public:
  explicit Waker(Poller& poller);

  // May be called on any thread. Several calls before the loop wakes cause one wakeup.
  void wake();
  // Between these two calls, wake() may do nothing. So after unmute(), the loop must look for the
  // work that other threads have given it.
  void mute() { is_woken_ = true; }
  void unmute() { is_woken_ = false; }

 private:
  void ready(bool) override { is_woken_ = false; }

  storage::Descriptor event_;
  Poller::Registration watch_;
  std::atomic<bool> is_woken_ = false;
};

}  // namespace holdfast::server
