#include "sim/tasks.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "base/check.hpp"

namespace holdfast::sim {

bool Tasks::wait(const Condition& condition, Duration at_most) {
  if (running_ == nullptr) return run_events(condition, events_.now() + at_most);
  if (condition && condition()) return true;
  running_->condition = condition ? &condition : nullptr;
  suspend_until(events_.now() + at_most);
  return condition && condition();
}

void Tasks::await_turn() {
  if (running_ == nullptr) return;
  running_->awaits_turn = true;
  suspend_until(Instant::max());
}

void Tasks::suspend_until(Instant until) {
  running_->until = until;
  if (!failure_) running_->fiber->yield();
  if (failure_) throw Unwinding();
}

void Tasks::run_together(std::vector<std::function<void()>> bodies) {
  constexpr Duration kRunTimeMax = std::chrono::hours(24);
  std::size_t left = bodies.size();
  for (const auto& body : bodies) {
    spawn([&] {
      body();
      --left;
    });
  }
  try {
    if (!wait([&] { return left == 0; }, kRunTimeMax)) throw std::runtime_error("a task hangs");
  } catch (...) {
    if (running_ != nullptr) throw;
    failure_ = std::current_exception();
    while (!tasks_.empty()) resume(tasks_.back());
    throw;
  }
}

void Tasks::spawn(std::function<void()> body) {
  tasks_.emplace_back().fiber = std::make_unique<Fiber>([this, body = std::move(body)] {
    const ChecksThrow checks_throw;
    try {
      if (!failure_) body();
    } catch (...) {
      if (!failure_) failure_ = std::current_exception();
    }
  });
}

void Tasks::resume(Task& task) {
  task.condition = nullptr;
  task.awaits_turn = false;
  running_ = &task;
  task.fiber->resume();
  running_ = nullptr;
  tasks_.remove_if([](const Task& each) { return each.fiber->is_done(); });
}

bool Tasks::resume_one() {
  const auto is_due = [this](const Task& task) {
    return task.until <= events_.now() || (task.condition != nullptr && (*task.condition)());
  };
  const auto next = std::ranges::all_of(tasks_, &Task::awaits_turn)
                        ? tasks_.begin()
                        : std::ranges::find_if(tasks_, is_due);
  if (next == tasks_.end()) return false;
  resume(*next);
  if (failure_) std::rethrow_exception(failure_);
  return true;
}

bool Tasks::run_events(const Condition& condition, Instant until) {
  while (!condition || !condition()) {
    if (resume_one()) continue;
    Instant next = until;
    for (const Task& task : tasks_) next = std::min(next, task.until);
    if (events_.next_at() <= next) {
      events_.run_one();
      look_();
      continue;
    }
    events_.run_until(next);
    if (next == until) return condition && condition();
  }
  return true;
}

void Timers::after(Duration time, std::function<void()> action) {
  constexpr std::uint64_t kTimer = std::uint64_t{42} << 56;  // event tag for Events::at()
  events_.after(time, kTimer, [token = std::weak_ptr(token_), action = std::move(action)] {
    if (!token.expired()) action();
  });
}

}  // namespace holdfast::sim
