#pragma once

#include <functional>
#include <thread>

namespace holdfast::server {

// Calls a function on a thread of its own for each SIGHUP. The signal has no handler, so it
// interrupts no system call of another thread.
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
