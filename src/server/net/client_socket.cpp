#include "server/net/client_socket.hpp"

#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

#include "base/address.hpp"
#include "server/net/unix_socket.hpp"

namespace holdfast::server {

namespace {

constexpr int kKeepProbes = 3;

constexpr std::size_t kClientReadBytes = 64 << 10;
// So much is encrypted at once. A client that reads slowly makes the server hold this much more.
constexpr std::size_t kEncryptedBytes = 64 << 10;

std::string local_address_of(const tcp::socket& socket) {
  if (auto path = unix_address(socket)) return std::move(*path);
  ErrorCode error;
  const auto endpoint = socket.local_endpoint(error);
  return error ? "" : Address{endpoint.address().to_string(), endpoint.port()}.to_string();
}

int release(tcp::socket socket) {
  // An error here means that the socket is broken, and the first read or write reports that.
  ErrorCode ignored;
  socket.non_blocking(true, ignored);
  socket.set_option(tcp::no_delay(true), ignored);
  return socket.release();
}

std::expected<std::size_t, ClientSocket::Error> result_of(ssize_t size) {
  if (size >= 0) return static_cast<std::size_t>(size);
  const bool later = errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR;
  return std::unexpected(later ? ClientSocket::Error::kWouldBlock : ClientSocket::Error::kBroken);
}

}  // namespace

void set_keepalive(tcp::socket& socket, Duration time) {
  const auto seconds = static_cast<int>(std::chrono::ceil<std::chrono::seconds>(time).count());
  ErrorCode ignored;
  socket.set_option(asio::socket_base::keep_alive(seconds > 0), ignored);
  if (seconds <= 0) return;
  socket.set_option(TcpInt<TCP_KEEPIDLE>(seconds), ignored);
  socket.set_option(TcpInt<TCP_KEEPINTVL>(std::max(seconds / kKeepProbes, 1)), ignored);
  socket.set_option(TcpInt<TCP_KEEPCNT>(kKeepProbes), ignored);
}

// Errors are ignored: without these options the connection still works, but failures are noticed
// later.
void prepare_peer_socket(tcp::socket& socket) {
  constexpr int kUserTimeoutMs = 3000;
  set_keepalive(socket, std::chrono::seconds(2));
  ErrorCode ignored;
  socket.set_option(tcp::no_delay(true), ignored);
  socket.set_option(TcpInt<TCP_USER_TIMEOUT>(kUserTimeoutMs), ignored);
}

ClientSocket::ClientSocket(Channel channel)
    : address_(remote_address(channel.socket)),
      local_address_(local_address_of(channel.socket)),
      session_(std::move(channel.session)),
      early_(std::move(channel.received)),
      fd_(release(std::move(channel.socket))) {}

std::optional<std::string> ClientSocket::certificate_name() const {
  if (!session_ || !session_->has_peer_certificate()) return std::nullopt;
  return session_->peer_name();
}

// The node's thread reads all sockets, one after another, so they share the buffers. An idle client
// needs no buffer of its own.
std::expected<std::string_view, ClientSocket::Error> ClientSocket::read() {
  static thread_local std::array<char, kClientReadBytes> buffer;
  static thread_local std::string plain;
  if (!early_.empty()) {
    plain = std::exchange(early_, {});
    return plain;
  }
  if (end_) return std::unexpected(*std::exchange(end_, {}));
  const auto size = read(buffer);
  if (!size) return std::unexpected(size.error());
  const std::string_view arrived(buffer.data(), *size);
  if (!session_) return arrived;
  plain.clear();
  const auto received = session_->receive(arrived, plain);
  if (!received) {
    failure_ = received.error().reason;
    end_ = failure_.empty() ? Error::kEnded : Error::kBroken;
  }
  if (!plain.empty()) return plain;
  return std::unexpected(std::exchange(end_, {}).value_or(Error::kWouldBlock));
}

std::expected<std::size_t, ClientSocket::Error> ClientSocket::read(std::span<char> buffer) {
  const auto size = result_of(::recv(fd_, buffer.data(), buffer.size(), 0));
  if (size) return *size > 0 ? size : std::unexpected(Error::kEnded);
  if (size.error() == Error::kBroken) failure_ = std::generic_category().message(errno);
  return size;
}

std::expected<std::size_t, ClientSocket::Error> ClientSocket::write(std::string_view bytes) {
  if (session_) return write_encrypted(bytes);
  return result_of(::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL));
}

std::expected<std::size_t, ClientSocket::Error> ClientSocket::write_parts(
    std::span<const std::string_view> parts) {
  if (session_) return write_encrypted(parts.front());
  std::array<iovec, 64> places{};
  msghdr message{};
  message.msg_iov = places.data();
  message.msg_iovlen = std::min(parts.size(), places.size());
  for (std::size_t i = 0; i < message.msg_iovlen; ++i) {
    places[i] = {const_cast<char*>(parts[i].data()), parts[i].size()};
  }
  return result_of(::sendmsg(fd_, &message, MSG_NOSIGNAL));
}

std::expected<std::size_t, ClientSocket::Error> ClientSocket::write_encrypted(
    std::string_view bytes) {
  if (encrypted_.empty()) {
    encrypted_from_ = std::min(bytes.size(), kEncryptedBytes);
    session_->send(bytes.substr(0, encrypted_from_));
    encrypted_ = session_->take_output();
    encrypted_sent_ = 0;
  }
  while (encrypted_sent_ < encrypted_.size()) {
    const auto rest = std::string_view(encrypted_).substr(encrypted_sent_);
    const auto size = result_of(::send(fd_, rest.data(), rest.size(), MSG_NOSIGNAL));
    if (!size) return size;
    encrypted_sent_ += *size;
  }
  encrypted_ = {};
  return encrypted_from_;
}

bool ClientSocket::end_output() {
  if (session_) {
    session_->end();
    const std::string farewell = session_->take_output();
    // If there is no room for it, the end of the connection says the same.
    static_cast<void>(::send(fd_, farewell.data(), farewell.size(), MSG_NOSIGNAL));
  }
  return ::shutdown(fd_, SHUT_WR) == 0;
}

void ClientSocket::close() {
  if (fd_ >= 0) ::close(std::exchange(fd_, -1));
}

}  // namespace holdfast::server
