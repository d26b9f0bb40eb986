#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

namespace holdfast::sim {

// Gives sequential code a stack of its own. The code runs on a thread, but only while the caller of
// resume() waits. So exactly one thread of a run is active, and the run stays deterministic.
class Fiber {
 public:
  // The body begins at the first resume(), and must not throw.
  explicit Fiber(std::function<void()> body);
  // REQUIRES: is_done().
  ~Fiber() = default;
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  // Runs the body until it yields or ends.
  void resume();
  // Only the body may call this. It returns at the next resume().
  void yield() { hand_over(false); }
  bool is_done() const { return is_done_; }

 private:
  // Passes control to the body or to the caller of resume(), and waits until control comes back.
  void hand_over(bool to_body);
  void give_turn(bool to_body);
  void await_turn(bool of_body);

  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_bodys_turn_ = false;
  bool is_done_ = false;
  std::thread thread_;
};

}  // namespace holdfast::sim
