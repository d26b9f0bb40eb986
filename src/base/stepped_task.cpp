#include "base/stepped_task.hpp"

#include <algorithm>
#include <system_error>

namespace holdfast {

SteppedTask::~SteppedTask() {
  is_stopped_ = true;
  std::uint64_t work = 0;
  if (is_paused()) resume(work);
}

void SteppedTask::set_step(std::uint64_t work, std::uint64_t work_max) {
  constexpr std::uint64_t kStepWorkMin = 500'000;
  step_work_max_ = std::max(work_max - std::min(work, work_max), kStepWorkMin);
}

void SteppedTask::begin_step() {
  step_ = WorkLimit();
  uncounted_work_ = 0;
}

bool SteppedTask::begin_again(const std::function<void()>& function, std::uint64_t& work) {
  is_stopped_ = false;
  state_ = State::kPaused;
  try {
    thread_ = std::thread([this, function] {
      await_step();
      function();
      end_step(State::kFinished);
    });
    return false;
  } catch (const std::system_error&) {
    // The system has no thread to spare, so the function runs without a pause.
    step_work_max_ = UINT64_MAX;
    begin_step();
    function();
    work += step_work();
    return true;
  }
}

bool SteppedTask::resume(std::uint64_t& work) {
  std::unique_lock lock(mutex_);
  state_ = State::kRunning;
  state_changed_.notify_one();
  state_changed_.wait(lock, [&] { return state_ != State::kRunning; });
  work += last_step_work_;
  if (state_ == State::kFinished) thread_.join();
  return state_ == State::kFinished;
}

bool SteppedTask::pause() {
  if (thread_.joinable()) {
    end_step(State::kPaused);
    await_step();
  } else {
    is_stopped_ = true;
  }
  return !is_stopped_;
}

void SteppedTask::end_step(State state) {
  const std::scoped_lock lock(mutex_);
  last_step_work_ = step_work();
  state_ = state;
  state_changed_.notify_one();
}

void SteppedTask::await_step() {
  std::unique_lock lock(mutex_);
  state_changed_.wait(lock, [&] { return state_ == State::kRunning; });
  begin_step();
}

}  // namespace holdfast
