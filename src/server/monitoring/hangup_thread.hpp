#pragma once

#include <functional>
#include <thread>

namespace holdfast::server {

// A thread that waits for SIGHUP, and calls a function each time. No signal handler is installed,
// so SIGHUP interrupts no system call of another thread.
class HangupThread {
 public:
  // Blocks SIGHUP, so that it stays pending until a HangupThread exists. Call this before any
  // thread starts.
  static void block_signal();

  explicit HangupThread(std::function<void()> hung_up);
  ~HangupThread();

 private:
  std::jthread thread_;
};

}  // namespace holdfast::server
