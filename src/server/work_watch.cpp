#include "server/work_watch.hpp"

#include <utility>

namespace holdfast::server {

WorkWatch::WorkWatch(Duration interval, Send send)
    : interval_(interval), send_(std::move(send)), thread_(interval, [this](auto&) { look(); }) {}

void WorkWatch::begin(wire::Alive alive, Duration patience) {
  const std::lock_guard lock(mutex_);
  alive_ = alive;
  patience_ = patience;
  looks_ = 0;
}

void WorkWatch::end() {
  const std::lock_guard lock(mutex_);
  alive_.reset();
}

// Nearly all work takes microseconds, and to wake this thread for it would take longer. So the
// thread looks at regular intervals.
void WorkWatch::look() {
  const std::lock_guard lock(mutex_);
  if (alive_ && ++looks_ * interval_ <= patience_) send_(*alive_);
}

}  // namespace holdfast::server
