#pragma once

#include <chrono>

#include "server/net/asio.hpp"

namespace holdfast::server {

// How long a peer may take to send its hello on a new connection.
inline constexpr auto kHelloTimeout = std::chrono::seconds(5);

// Switches Nagle's algorithm off, and lets the kernel close the connection when the peer has
// acknowledged nothing for about three seconds.
void prepare_peer_socket(tcp::socket& socket);

}  // namespace holdfast::server
