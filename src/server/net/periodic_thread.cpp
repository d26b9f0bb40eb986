#include "server/net/periodic_thread.hpp"

#include <utility>

namespace holdfast::server {

PeriodicThread::PeriodicThread(Duration pause, Step step)
    : thread_([this, pause, step = std::move(step)](const std::stop_token& stop) {
        while (wait(pause, stop)) step(stop);
      }) {}

void PeriodicThread::wake() {
  const std::lock_guard lock(mutex_);
  is_woken_ = true;
  woken_.notify_one();
}

bool PeriodicThread::wait(Duration pause, const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  woken_.wait_for(lock, stop, pause, [this] { return is_woken_; });
  return std::exchange(is_woken_, false) || !stop.stop_requested();
}

}  // namespace holdfast::server
