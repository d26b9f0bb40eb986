#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>

#include "base/work_meter.hpp"

namespace holdfast {

// Runs a function in steps of counted work (see WorkMeter), so that a recursive algorithm can be
// paused without being rewritten as a state machine. The object can be used for one function after
// another.
//
// The function is first tried on the caller's stack. If one step is not enough, it begins again on
// a thread that keeps its stack between the steps. That thread runs only while go_on() waits for
// it, so nothing is concurrent, and the steps are deterministic. A fiber would not do, because a
// node's turns move between threads, and compilers keep the address of the thread-local work
// counter across a switch of stacks.
class SteppedTask {
 public:
  SteppedTask() = default;
  SteppedTask(const SteppedTask&) = delete;
  SteppedTask& operator=(const SteppedTask&) = delete;
  // Stops an unfinished function, and waits until it has returned.
  ~SteppedTask();

  // Begins `function`, or continues the unfinished one. Adds the nanoseconds of this step to
  // `work`, and pauses when that reaches `work_max`, but not before half a millisecond. Returns
  // true if the function has finished.
  // REQUIRES: the function can begin again after a stop, and its references last until it finishes.
  template <class Function>
  bool go_on(const Function& function, std::uint64_t& work, std::uint64_t work_max) {
    set_step(work, work_max);
    if (is_paused()) return resume(work);
    const WorkMeter meter;
    is_stopped_ = false;
    begin_step();
    function();
    work += step_work();
    return !is_stopped_ || begin_again(function, work);
  }
  bool is_paused() const { return thread_.joinable(); }

  // The function calls this often, and may be paused in it. If the result is false, the function
  // must return soon, and its results are not used. `uncounted_work` is the nanoseconds since the
  // last call that count_work() was not told of.
  // REQUIRES: the call is not within a WorkMeter that the function has created.
  bool may_go_on(std::uint64_t uncounted_work = 0) {
    uncounted_work_ += uncounted_work;
    return !is_stopped_ && (step_work() <= step_work_max_ || pause());
  }

 private:
  enum class State : std::uint8_t { kPaused, kRunning, kFinished };

  void set_step(std::uint64_t work, std::uint64_t work_max);
  void begin_step();
  std::uint64_t step_work() const { return step_.work() + uncounted_work_; }
  // These two functions run on the caller's thread, and return true if the function has finished.
  bool begin_again(const std::function<void()>& function, std::uint64_t& work);
  bool resume(std::uint64_t& work);
  // These three functions run on the function's thread.
  bool pause();
  void end_step(State state);
  void await_step();

  WorkLimit step_;
  std::uint64_t uncounted_work_ = 0;
  std::uint64_t step_work_max_ = 0;
  std::uint64_t last_step_work_ = 0;
  bool is_stopped_ = false;
  std::mutex mutex_;
  std::condition_variable state_changed_;
  State state_ = State::kPaused;
  std::thread thread_;
};

// A WorkLimit for code that may run in a SteppedTask. Polling the limit may pause that task.
class PausingLimit {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor): outside of a task, any WorkLimit will do.
  PausingLimit(const WorkLimit& limit, SteppedTask* task = nullptr) : limit_(limit), task_(task) {}

  bool is_reached() const { return !may_go_on() || limit_.is_reached(); }
  // Polls only the task. This is for an operation whose work was counted in advance.
  bool may_go_on(std::uint64_t uncounted_work = 0) const {
    return task_ == nullptr || task_->may_go_on(uncounted_work);
  }

 private:
  const WorkLimit& limit_;
  SteppedTask* task_;
};

}  // namespace holdfast
