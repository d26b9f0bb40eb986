#include "server/net/event_loop.hpp"

#include <pthread.h>

#include <utility>

namespace holdfast::server {

class EventLoop::Executor {
 public:
  explicit Executor(EventLoop& loop) : loop_(&loop) {}
  bool operator==(const Executor&) const = default;

  asio::execution_context& query(asio::execution::context_t) const noexcept { return loop_->io_; }
  static constexpr auto query(asio::execution::blocking_t) noexcept {
    return asio::execution::blocking_t::never;
  }
  template <class Function>
  void execute(Function function) const {
    loop_->post(std::move(function));
  }

 private:
  EventLoop* loop_;
};

EventLoop::EventLoop()
    : thread_([this] {
        ::pthread_setname_np(::pthread_self(), "holdfast-asio");
        io_.run();
      }) {}

// Pending handlers are discarded here, because they may own sockets and timers, which must be
// destroyed before `io_`.
EventLoop::~EventLoop() {
  io_.stop();
  thread_.join();
  take_handlers();
}

asio::any_io_executor EventLoop::executor() {
  return Executor(*this);
}

// Handles the socket events, and then the posted handlers. Handlers are detected by `has_handlers_`
// and not by their wake-up event, which epoll may queue behind the events of many sockets.
std::size_t EventLoop::run_until(Instant deadline) {
  const std::size_t sockets = poller_.report(has_handlers_ ? Instant() : deadline);
  if (!has_handlers_) return sockets;
  std::vector<Handler> handlers = take_handlers();
  for (Handler& handler : handlers) std::exchange(handler, {})();
  return sockets + handlers.size();
}

void EventLoop::post(Handler handler) {
  {
    const std::lock_guard lock(mutex_);
    handlers_.push_back(std::move(handler));
    has_handlers_ = true;
  }
  wake();
}

std::vector<EventLoop::Handler> EventLoop::take_handlers() {
  const std::lock_guard lock(mutex_);
  has_handlers_ = false;
  return std::exchange(handlers_, {});
}

}  // namespace holdfast::server
