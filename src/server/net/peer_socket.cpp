#include "server/net/peer_socket.hpp"

#include <netinet/tcp.h>

namespace holdfast::server {

namespace {

constexpr int kUserTimeoutMs = 3000;
constexpr int kKeepIdleSeconds = 2;
constexpr int kKeepIntervalSeconds = 1;
constexpr int kKeepProbes = 3;

}  // namespace

void prepare_peer_socket(tcp::socket& socket) {
  // Errors are ignored: without these options the connection still works, but failures are noticed
  // later.
  ErrorCode ignored;
  socket.set_option(tcp::no_delay(true), ignored);
  socket.set_option(asio::socket_base::keep_alive(true), ignored);
  socket.set_option(TcpInt<TCP_KEEPIDLE>(kKeepIdleSeconds), ignored);
  socket.set_option(TcpInt<TCP_KEEPINTVL>(kKeepIntervalSeconds), ignored);
  socket.set_option(TcpInt<TCP_KEEPCNT>(kKeepProbes), ignored);
  socket.set_option(TcpInt<TCP_USER_TIMEOUT>(kUserTimeoutMs), ignored);
}

}  // namespace holdfast::server
