#include "server/net/poller.hpp"

#include <algorithm>
#include <cerrno>
#include <system_error>

namespace holdfast::server {

namespace {

// When reporting ready sockets has taken this long, the remaining ones wait for the next turn.
constexpr Duration kReportTime = std::chrono::milliseconds(5);

int make_epoll() {
  const int fd = ::epoll_create1(EPOLL_CLOEXEC);
  if (fd < 0) throw std::system_error(errno, std::generic_category(), "epoll_create1");
  return fd;
}

}  // namespace

Poller::Poller(const asio::any_io_executor& executor, Events& events)
    : epoll_(executor, make_epoll()), events_(events) {
  wait();
}

bool Poller::watch(int socket, std::uint64_t id, Interest interest, bool is_new) {
  epoll_event event{};
  event.events = static_cast<std::uint32_t>(interest);
  event.data.u64 = id;
  const int operation = is_new ? EPOLL_CTL_ADD : EPOLL_CTL_MOD;
  return ::epoll_ctl(epoll_.native_handle(), operation, socket, &event) == 0;
}

void Poller::end_turn() {
  if (!is_waiting_) wait();
}

void Poller::wait() {
  is_waiting_ = true;
  const auto done = [this](const ErrorCode& error = {}) {
    is_waiting_ = false;
    if (!error) report();
  };
  unreported_.empty() ? epoll_.async_wait(asio::posix::descriptor_base::wait_read, done)
                      : asio::post(epoll_.get_executor(), done);
}

void Poller::report() {
  if (unreported_.empty()) collect();
  for (const Instant end = now() + kReportTime; !unreported_.empty() && now() < end;) report_next();
}

// Successive calls of epoll_wait() go round all sockets that are ready; see its manual page.
void Poller::report_all(std::size_t sockets) {
  while (!unreported_.empty()) report_next();
  for (std::size_t seen = 0; seen < sockets; seen += ready_.size()) {
    collect();
    while (!unreported_.empty()) report_next();
  }
}

void Poller::collect() {
  const int count =
      ::epoll_wait(epoll_.native_handle(), ready_.data(), static_cast<int>(ready_.size()), 0);
  unreported_ = std::span(ready_).first(static_cast<std::size_t>(std::max(count, 0)));
}

void Poller::report_next() {
  const epoll_event event = unreported_.front();
  unreported_ = unreported_.subspan(1);
  events_.ready(event.data.u64, (event.events & (EPOLLERR | EPOLLHUP)) != 0);
}

}  // namespace holdfast::server
