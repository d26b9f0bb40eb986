#pragma once

#include <exception>
#include <functional>
#include <list>
#include <memory>
#include <vector>

#include "sim/events.hpp"
#include "sim/fiber.hpp"

namespace holdfast::sim {

// Runs sequential functions ("tasks") side by side in virtual time. Only one runs at a time, until
// it waits. The simulator's events run on the thread that constructed this object.
class Tasks {
 public:
  using Condition = std::function<bool()>;

  explicit Tasks(Events& events) : events_(events) {}

  // `look` is called after each event.
  void watch(std::function<void()> look) { look_ = std::move(look); }
  // Returns whether the condition became true within `at_most`. With a null condition, it just
  // sleeps.
  bool wait(const Condition& condition, Duration at_most);
  // Runs each body as a task, and returns when all have finished. If a body or an event throws, all
  // tasks are unwound, the newest first, and the outermost call rethrows that exception.
  void run_together(std::vector<std::function<void()>> bodies);
  // Blocks until all other tasks have ended or are also blocked here. The oldest task resumes
  // first.
  void await_turn();

 private:
  struct Task {
    std::unique_ptr<Fiber> fiber;
    const Condition* condition = nullptr;
    Instant until;
    bool awaits_turn = false;
  };
  struct Unwinding {};

  void suspend_until(Instant until);
  void spawn(std::function<void()> body);
  void resume(Task& task);
  bool resume_one();
  bool run_events(const Condition& condition, Instant until);

  Events& events_;
  std::function<void()> look_ = [] {};
  std::list<Task> tasks_;
  Task* running_ = nullptr;
  std::exception_ptr failure_;
};

// Schedules events that are dropped when this object is destroyed.
class Timers {
 public:
  explicit Timers(Events& events) : events_(events) {}

  void after(Duration time, std::function<void()> action);
  // Drops all events that were scheduled so far.
  void cancel() { token_ = std::make_shared<bool>(); }

 private:
  Events& events_;
  std::shared_ptr<bool> token_ = std::make_shared<bool>();
};

}  // namespace holdfast::sim
