#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "server/net/asio.hpp"
#include "server/net/poller.hpp"
#include "server/net/waker.hpp"

namespace holdfast::server {

// The event loop of one thread. It waits in a Poller, so a request costs no system calls besides
// that wait, the read and the write.
//
// Rare events are left to Asio: connecting, accepting, timers, signals, and a write that must wait.
// Asio waits for them on a further thread, and their handlers come back to this loop.
//
// One thread at a time may use the object, except for executor() and wake().
class EventLoop {
 public:
  EventLoop();
  ~EventLoop();
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  bool has_handlers() const { return has_handlers_; }  // whether posted handlers are pending
  Poller& poller() { return poller_; }
  // For asio::post() and for Asio's objects. Their handlers run in run_until().
  asio::any_io_executor executor();
  // Ends the wait of run_until(), now or at its next call.
  void wake() { waker_.wake(); }
  // Waits for an event, at most until `deadline`, and handles those that have arrived. Returns how
  // many there were.
  std::size_t run_until(Instant deadline);

 private:
  class Executor;
  using Handler = std::move_only_function<void()>;

  void post(Handler handler);
  std::vector<Handler> take_handlers();

  Poller poller_;
  Waker waker_{poller_};
  std::mutex mutex_;  // for handlers_
  std::vector<Handler> handlers_;
  std::atomic<bool> has_handlers_ = false;
  asio::io_context io_{1};
  asio::executor_work_guard<asio::io_context::executor_type> keeps_running_{io_.get_executor()};
  // This timer is never used. Constructing it makes Asio open its internal file descriptors at
  // once, before the process can run out of descriptors.
  asio::steady_timer first_object_{io_};
  std::thread thread_;
};

}  // namespace holdfast::server
