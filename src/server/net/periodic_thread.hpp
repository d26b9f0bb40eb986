#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

#include "base/time.hpp"

namespace holdfast::server {

// A thread that calls a function again and again, with a pause before each call. The destructor
// waits for a running call, so declare this object after the members that the function uses.
class PeriodicThread {
 public:
  // A step that may take long should end early when its argument asks for a stop.
  using Step = std::function<void(const std::stop_token&)>;
  PeriodicThread(Duration pause, Step step);

  // Ends the current or the next pause. The step after it runs even if the thread is stopped first.
  void wake();
  // Ends the thread without waiting for it.
  void stop() { thread_.request_stop(); }

 private:
  // Returns false if the thread must end.
  bool wait(Duration pause, const std::stop_token& stop);

  std::mutex mutex_;
  std::condition_variable_any woken_;
  bool is_woken_ = false;
  std::jthread thread_;
};

}  // namespace holdfast::server
