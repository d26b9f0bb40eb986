#include "server/monitoring/mailbox.hpp"

#include <utility>

namespace holdfast::server {

Mailbox::Opening::Opening(Mailbox& mailbox, asio::any_io_executor loop, node::Node& node)
    : mailbox_(mailbox) {
  const std::lock_guard lock(mailbox.mutex_);
  mailbox.loop_ = std::move(loop);
  mailbox.node_ = &node;
  mailbox.open_since_ = now();
  mailbox.wake();
}

Mailbox::Opening::~Opening() {
  const std::lock_guard lock(mailbox_.mutex_);
  mailbox_.loop_ = nullptr;
  mailbox_.node_ = nullptr;
  mailbox_.open_since_ = Instant::max();
}

void Mailbox::post(Task task) {
  const std::lock_guard lock(mutex_);
  tasks_.push_back(std::move(task));
  if (loop_) wake();
}

Instant Mailbox::open_since() const {
  const std::lock_guard lock(mutex_);
  return open_since_;
}

// REQUIRES: the mutex is held, and there is a node.
void Mailbox::wake() {
  asio::post(loop_, [this, node = node_] {
    std::unique_lock lock(mutex_);
    const std::vector<Task> tasks = std::exchange(tasks_, {});
    lock.unlock();
    for (const Task& task : tasks) task(*node);
  });
}

}  // namespace holdfast::server
