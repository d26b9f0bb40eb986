#include "server/net/waker.hpp"

#include <sys/eventfd.h>

#include <cerrno>
#include <system_error>

namespace holdfast::server {

// The counter is never read, since each write is reported anyway. It has 64 bits.
Waker::Waker(Poller& poller)
    : event_(descriptor_or_throw(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK), "eventfd")),
      watch_(poller, event_.get(), *this) {
  if (watch_.set(Poller::Interest::kNewInput)) return;
  throw std::system_error(errno, std::generic_category(), "epoll_ctl");
}

void Waker::wake() {
  if (!is_woken_.exchange(true)) ::eventfd_write(event_.get(), 1);
}

}  // namespace holdfast::server
