#include "client/connection.hpp"

#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <memory>
#include <system_error>
#include <utility>

#include "resp/reply_writer.hpp"

namespace holdfast::client {

namespace {

constexpr std::size_t kReadBytes = 64 << 10;

std::unexpected<std::string> failed(const std::string& what, int code) {
  return std::unexpected(what + ": " + std::generic_category().message(code));
}

// Returns 0 when the socket is ready, ETIMEDOUT after `until`, or the errno of poll().
int wait_for(int socket, short events, Clock::time_point until) {
  while (true) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - Clock::now()).count();
    pollfd wanted{socket, events, 0};
    const int ready = ::poll(&wanted, 1, static_cast<int>(std::clamp<long>(left, 0, 1 << 30)));
    if (ready > 0) return 0;
    if (ready == 0) return ETIMEDOUT;
    if (errno != EINTR) return errno;
  }
}

int connect_socket(int socket, const addrinfo& address, Clock::time_point until) {
  if (::connect(socket, address.ai_addr, address.ai_addrlen) == 0) return 0;
  if (errno != EINPROGRESS) return errno;
  if (const int error = wait_for(socket, POLLOUT, until)) return error;
  int error = 0;
  socklen_t size = sizeof(error);
  return ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

}  // namespace

Connection::Result<Connection> Connection::connect(const Address& address, Clock::time_point until,
                                                   const tls::Context* tls) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const std::string port = std::to_string(address.port);
  if (const int error = ::getaddrinfo(address.host.c_str(), port.c_str(), &hints, &found)) {
    return std::unexpected(std::string("cannot resolve the host name: ") + ::gai_strerror(error));
  }
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> addresses(found, ::freeaddrinfo);
  int untried = 0;
  for (const addrinfo* next = found; next != nullptr; next = next->ai_next) ++untried;
  int error = 0;
  for (const addrinfo* next = found; next != nullptr; next = next->ai_next) {
    // An address that does not answer must leave time for those after it.
    const auto now = Clock::now();
    const auto until_next = now + (until - now) / untried--;
    Connection connection(::socket(next->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    if (connection.socket_ < 0) {  // for example an IPv6 address, and the machine has no IPv6
      error = errno;
      continue;
    }
    const int on = 1;
    ::setsockopt(connection.socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    error = connect_socket(connection.socket_, *next, until_next);
    if (error != 0) continue;
    if (tls == nullptr) return connection;
    const auto secured = connection.shake_hands(*tls, address.host, until);
    if (!secured) return std::unexpected(secured.error());
    return connection;
  }
  return failed("connect", error);
}

Connection::~Connection() {
  if (socket_ >= 0) ::close(socket_);
}

Connection::Connection(Connection&& other) noexcept
    : socket_(std::exchange(other.socket_, -1)),
      tls_(std::move(other.tls_)),
      parser_(std::move(other.parser_)) {}

Connection& Connection::operator=(Connection&& other) noexcept {
  std::swap(socket_, other.socket_);
  std::swap(tls_, other.tls_);
  std::swap(parser_, other.parser_);
  return *this;
}

Connection::Result<void> Connection::shake_hands(const tls::Context& tls, const std::string& host,
                                                 Clock::time_point until) {
  tls_ = std::make_unique<tls::Session>(tls::Session::connect(tls, host));
  while (true) {
    if (auto sent = write(tls_->take_output(), until); !sent) return sent;
    if (tls_->is_open()) return {};
    if (auto received = read(until); !received) return received;
  }
}

Connection::Result<void> Connection::send(const std::vector<std::string>& args,
                                          Clock::time_point until) {
  std::string bytes;
  resp::write_request(args, bytes);
  return send_bytes(bytes, until);
}

Connection::Result<void> Connection::send_bytes(std::string_view bytes, Clock::time_point until) {
  return tls_ ? write(encode(bytes), until) : write(bytes, until);
}

std::string Connection::encode(std::string_view bytes) {
  if (!tls_) return std::string(bytes);
  tls_->send(bytes);
  return tls_->take_output();
}

Connection::Result<void> Connection::write(std::string_view bytes, Clock::time_point until) {
  while (!bytes.empty()) {
    const ssize_t size = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (size >= 0) {
      bytes.remove_prefix(static_cast<std::size_t>(size));
    } else if (errno == EAGAIN) {
      if (const int error = wait_for(socket_, POLLOUT, until)) return failed("send", error);
    } else if (errno != EINTR) {
      return failed("send", errno);
    }
  }
  return {};
}

Connection::Result<resp::Value> Connection::receive(Clock::time_point until) {
  using Event = resp::ReplyParser::Event;
  while (true) {
    const Event event = parser_.next();
    if (event == Event::kReply) return parser_.take();
    if (event == Event::kError) return std::unexpected("invalid reply: " + parser_.error());
    if (auto received = read(until); !received) return std::unexpected(received.error());
  }
}

Connection::Result<void> Connection::read(Clock::time_point until) {
  std::string bytes;
  auto received = receive_bytes(bytes, until);
  parser_.feed(bytes);
  return received;
}

Connection::Result<void> Connection::receive_bytes(std::string& out, Clock::time_point until) {
  std::array<char, kReadBytes> buffer;
  while (true) {
    const ssize_t size = ::recv(socket_, buffer.data(), buffer.size(), 0);
    if (size > 0) {
      const std::string_view bytes(buffer.data(), static_cast<std::size_t>(size));
      if (!tls_) return out += bytes, Result<void>();
      const std::size_t before = out.size();
      const auto received = tls_->receive(bytes, out);
      if (received || out.size() > before) return {};
      return std::unexpected("TLS: " + received.error().reason);
    } else if (size == 0) {
      return std::unexpected("the server closed the connection");
    } else if (errno == EAGAIN) {
      if (const int error = wait_for(socket_, POLLIN, until)) return failed("receive", error);
    } else if (errno != EINTR) {
      return failed("receive", errno);
    }
  }
}

Connection::Result<resp::Value> Connection::call(const std::vector<std::string>& args,
                                                 Clock::duration timeout) {
  const auto until = Clock::now() + timeout;
  if (auto sent = send(args, until); !sent) return std::unexpected(sent.error());
  return receive(until);
}

}  // namespace holdfast::client
