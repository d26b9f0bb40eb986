#include "server/net/arrivals.hpp"

#include <cerrno>
#include <system_error>
#include <utility>

namespace holdfast::server {

Arrivals::Arrivals(EventLoop& loop)
    : loop_(loop), closes_in_loop_(loop.poller(), closes_.fd(), *this) {
  if (!closes_in_loop_.set(Poller::Interest::kInput))
    throw std::system_error(errno, std::generic_category(), "epoll_ctl");
}

// A failure to register the socket with epoll is ignored. The node then still notices a close, but
// only when it reads the socket.
Arrivals::Watch::Watch(Arrivals& arrivals, int socket, Of kind, std::function<void()> report)
    : report_(std::move(report)), registration_(arrivals.closes_, socket, *this) {
  static_cast<void>(registration_.set(kind == Of::kListener ? Poller::Interest::kNewInput
                                                            : Poller::Interest::kHangUp));
}

// Buffers the input, and delivers it as soon as a small batch is full. If all input were delivered
// at the end of the turn, the turn's time limit would not cover its processing.
//
// Delivery waits while the event loop has posted handlers, because input must not overtake an
// earlier close of any connection. A posted handler may add a connection that another thread has
// accepted, and that the client has closed already.
void Arrivals::add(Receiver& receiver, std::string_view bytes) {
  constexpr std::size_t kPortionInputs = 32, kPortionBytes = 16 << 10;
  inputs_.push_back({&receiver, bytes_.size(), bytes.size()});
  bytes_ += bytes;
  const bool is_full = inputs_.size() >= kPortionInputs || bytes_.size() >= kPortionBytes;
  if (is_full && !loop_.has_handlers()) deliver();
}

void Arrivals::hand_over(Input& input) {
  if (Receiver* receiver = std::exchange(input.receiver, nullptr))
    receiver->take_input(std::string_view(bytes_).substr(input.offset, input.size));
}

void Arrivals::deliver() {
  constexpr std::size_t kKeptBytesMax = 256 << 10;
  if (inputs_.empty()) return;
  report_closes();
  for (Input& input : inputs_) hand_over(input);
  inputs_.clear();
  bytes_.clear();
  if (bytes_.capacity() > kKeptBytesMax) bytes_.shrink_to_fit();
}

void Arrivals::deliver_to(Receiver& receiver) {
  for (Input& input : inputs_) {
    if (input.receiver == &receiver) hand_over(input);
  }
}

}  // namespace holdfast::server
