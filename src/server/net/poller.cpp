#include "server/net/poller.hpp"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <system_error>
#include <utility>

#include "server/net/asio.hpp"

namespace holdfast::server {

namespace {

// When reporting ready sockets has taken this long, the remaining ones wait for the next turn.
constexpr Duration kReportTime = std::chrono::milliseconds(5);

std::uint32_t socket_of(std::uint64_t id) {
  return static_cast<std::uint32_t>(id);
}

int milliseconds_until(Instant deadline) {
  if (deadline == Instant::max()) return -1;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - now());
  return static_cast<int>(std::clamp<std::int64_t>(left.count(), 0, INT_MAX));
}

}  // namespace

storage::Descriptor descriptor_or_throw(int fd, const char* call) {
  if (fd < 0) throw std::system_error(errno, std::generic_category(), call);
  return storage::Descriptor(fd);
}

Poller::Registration::Registration(Poller& poller, int socket, Events& events, Urgency urgency)
    : poller_(poller),
      events_(events),
      id_(std::uint64_t{++poller.generation_} << 32 | static_cast<std::uint32_t>(socket)) {
  if (socket_of(id_) >= poller.watches_.size()) poller.watches_.resize(socket_of(id_) + 1);
  if (urgency == Urgency::kUrgent) poller.urgent_.push_back(id_);
  poller.watches_[socket_of(id_)] = this;
}

Poller::Registration::~Registration() {
  // Another thread may have closed the socket, and its number may have a new registration by now.
  if (poller_.watches_[socket_of(id_)] == this) poller_.watches_[socket_of(id_)] = nullptr;
  std::erase(poller_.urgent_, id_);
}

bool Poller::Registration::set(Interest interest) {
  if (is_registered_ && interest == interest_) return true;
  interest_ = interest;
  epoll_event event{};
  event.events = static_cast<std::uint32_t>(interest);
  event.data.u64 = id_;
  const int operation = std::exchange(is_registered_, true) ? EPOLL_CTL_MOD : EPOLL_CTL_ADD;
  return ::epoll_ctl(poller_.epoll_.get(), operation, static_cast<int>(socket_of(id_)), &event) ==
         0;
}

Poller::Poller() : epoll_(descriptor_or_throw(::epoll_create1(EPOLL_CLOEXEC), "epoll_create1")) {}

std::size_t Poller::report(Instant deadline) {
  const bool is_behind = !unreported_.empty();
  if (!is_behind) collect(milliseconds_until(deadline));
  std::size_t reported = 0;
  for (const Instant end = now() + kReportTime; !unreported_.empty();) {
    report_next();
    ++reported;
    if (!unreported_.empty() && now() >= end) break;
  }
  if (is_behind || is_crowded_ || !unreported_.empty()) {
    for (const std::uint64_t id : std::vector(urgent_)) report_to(id, false);
  }
  return reported;
}

// Successive calls of epoll_wait() go round all sockets that are ready; see its manual page.
void Poller::report_all(std::size_t sockets) {
  while (!unreported_.empty()) report_next();
  for (std::size_t seen = 0; seen < sockets; seen += ready_.size()) {
    collect(0);
    while (!unreported_.empty()) report_next();
  }
}

// A socket that is reported may add further ones. The limit ends a flood of new connections.
void Poller::report_new() {
  for (std::size_t round = 0; round < watches_.size() / ready_.size() + 2; ++round) {
    collect(0);
    if (unreported_.empty()) return;
    while (!unreported_.empty()) report_next();
  }
}

void Poller::collect(int timeout_ms) {
  const int count =
      ::epoll_wait(epoll_.get(), ready_.data(), static_cast<int>(ready_.size()), timeout_ms);
  unreported_ = std::span(ready_).first(static_cast<std::size_t>(std::max(count, 0)));
  is_crowded_ = unreported_.size() == ready_.size();
}

void Poller::report_next() {
  const epoll_event event = unreported_.front();
  unreported_ = unreported_.subspan(1);
  report_to(event.data.u64, (event.events & (EPOLLERR | EPOLLHUP)) != 0);
}

void Poller::report_to(std::uint64_t id, bool is_broken) {
  const Registration* watch = watches_[socket_of(id)];
  if (watch != nullptr && watch->id_ == id) watch->events_.ready(is_broken);
}

}  // namespace holdfast::server
