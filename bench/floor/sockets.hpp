#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

// Blocking TCP sockets on the loopback interface, for bench_relay.
namespace holdfast::bench {

// Returns the result of a system call, or ends the program if the call has failed.
template <typename Result>
Result checked(Result result, const char* call) {
  if (result >= 0) return result;
  std::perror(call);
  std::_Exit(1);
}

inline sockaddr_in loopback(const std::string& port) {
  return {.sin_family = AF_INET,
          .sin_port = htons(static_cast<std::uint16_t>(std::stoul(port))),
          .sin_addr = {htonl(INADDR_LOOPBACK)},
          .sin_zero = {}};
}

// Creates a TCP socket with TCP_NODELAY. If it listens, the accepted connections inherit the
// option.
inline int make_socket() {
  const int fd = checked(::socket(AF_INET, SOCK_STREAM, 0), "socket");
  const int on = 1;
  checked(::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), "setsockopt");
  checked(::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "setsockopt");
  return fd;
}

// Prints "listening" to stderr once the port is open. The parent process waits for that line.
inline int listen_at(const std::string& port) {
  const int fd = make_socket();
  const sockaddr_in address = loopback(port);
  checked(::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address), "bind");
  checked(::listen(fd, SOMAXCONN), "listen");
  std::fputs("listening\n", stderr);
  return fd;
}

inline int accept_from(int listener) {
  return checked(::accept(listener, nullptr, nullptr), "accept");
}

// Returns -1 if the connection is refused.
inline int connect_to(const std::string& port) {
  const int fd = make_socket();
  const sockaddr_in address = loopback(port);
  if (::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0) return fd;
  ::close(fd);
  return -1;
}

// Returns false if the connection is broken.
inline bool send_all(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = ::send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0) return false;
    bytes.remove_prefix(static_cast<std::size_t>(sent));
  }
  return true;
}

}  // namespace holdfast::bench
