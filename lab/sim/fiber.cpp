#include "sim/fiber.hpp"

#include <utility>

namespace holdfast::sim {

Fiber::Fiber(std::function<void()> body)
    : thread_([this, body = std::move(body)]() mutable {
        await_turn(true);
        std::exchange(body, nullptr)();
        is_done_ = true;
        give_turn(false);
      }) {}

void Fiber::resume() {
  hand_over(true);
  if (is_done_) thread_.join();
}

void Fiber::hand_over(bool to_body) {
  give_turn(to_body);
  await_turn(!to_body);
}

void Fiber::give_turn(bool to_body) {
  {
    const std::lock_guard lock(mutex_);
    is_bodys_turn_ = to_body;
  }
  changed_.notify_all();
}

void Fiber::await_turn(bool of_body) {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] { return is_bodys_turn_ == of_body; });
}

}  // namespace holdfast::sim
