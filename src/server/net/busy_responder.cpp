#include "server/net/busy_responder.hpp"

#include <fcntl.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <utility>

#include "frontend/core/client_state.hpp"
#include "resp/errors.hpp"
#include "resp/reply_writer.hpp"

#include "storage/disk/open_files.hpp"

namespace holdfast::server {

namespace {

constexpr auto kResponderPause = std::chrono::milliseconds(100);

// Adds the bytes that have arrived to Channel::received. Returns false if no more will come.
bool read_beginning(Channel& channel) {
  std::array<char, 256> buffer;
  const ssize_t size =
      ::recv(channel.socket.native_handle(), buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (size <= 0) return size < 0 && errno == EAGAIN;
  const std::string_view bytes(buffer.data(), static_cast<std::size_t>(size));
  if (channel.session) return channel.session->receive(bytes, channel.received).has_value();
  channel.received += bytes;
  return true;
}

// Sends the BUSY error that says what the node is executing. This thread can't check passwords, so
// it names the user of a running script only to local clients and to clients with a certificate.
void tell_busy(Channel& channel, health::Busy busy) {
  const bool is_certified = channel.session && channel.session->has_peer_certificate();
  if (!is_certified && !frontend::is_of_this_machine(remote_address(channel.socket)))
    busy.user.clear();
  std::string reply = '-' + resp::error_text(resp::ErrorCode::kBusy, {busy.text()}) + "\r\n";
  if (channel.session) {
    channel.session->send(reply);
    reply = channel.session->take_output();
  }
  ::send(channel.socket.native_handle(), reply.data(), reply.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
}

}  // namespace

BusyResponder::BusyResponder(asio::any_io_executor loop, tcp::acceptor* plain, health::AskBusy busy,
                             Transport::Accepted accepted)
    : loop_(std::move(loop)),
      busy_(std::move(busy)),
      accepted_(std::make_shared<Transport::Accepted>(std::move(accepted))),
      acceptor_(loop_) {
  const int copy = plain == nullptr ? -1 : ::fcntl(plain->native_handle(), F_DUPFD_CLOEXEC, 0);
  if (copy >= 0) {
    acceptor_.assign(plain->local_endpoint().protocol(), copy);
    acceptor_.non_blocking(true);
    // Without this option, Asio's accept() blocks after an aborted connection until the next one
    // arrives, even in non-blocking mode.
    acceptor_.set_option(asio::socket_base::enable_connection_aborted(true));
  }
  thread_.emplace(kResponderPause, [this](auto&) { look(); });
}

bool BusyResponder::try_take(Channel& channel) {
  if (!busy_()) return false;
  const std::lock_guard lock(mutex_);
  undecided_.push_back(std::move(channel));
  return true;
}

void BusyResponder::stop_accepting() {
  const std::lock_guard lock(mutex_);
  ErrorCode ignored;
  acceptor_.close(ignored);
}

void BusyResponder::look() {
  std::string question;
  resp::write_request(std::vector<std::string>{"PING", std::string(health::kBusyQuestion)},
                      question);
  const std::lock_guard lock(mutex_);
  const auto busy = busy_();
  if (busy) accept_waiting();
  for (Channel& channel : std::exchange(undecided_, {})) {
    const bool may_ask = busy && read_beginning(channel) && question.starts_with(channel.received);
    if (!may_ask) {
      pass_on(std::move(channel));
    } else if (channel.received == question) {
      tell_busy(channel, *busy);
    } else {
      undecided_.push_back(std::move(channel));
    }
  }
}

void BusyResponder::accept_waiting() {
  while (acceptor_.is_open() && undecided_.size() + passing_ < room_) {
    if (!storage::make_room_for_connection(acceptor_.native_handle())) return;
    ErrorCode error;
    tcp::socket socket = acceptor_.accept(error);
    if (error) return;
    undecided_.push_back({.socket = std::move(socket)});
  }
}

void BusyResponder::pass_on(Channel channel) {
  ++passing_;
  const std::weak_ptr weak = accepted_;
  asio::post(loop_, [this, weak, channel = std::move(channel)]() mutable {
    const auto accepted = weak.lock();
    if (!accepted) return;
    (*accepted)(std::move(channel));
    --passing_;
  });
}

}  // namespace holdfast::server
