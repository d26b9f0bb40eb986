#include "server/service_manager.hpp"

#include <spdlog/spdlog.h>

#include <boost/asio/local/datagram_protocol.hpp>
#include <cstdlib>
#include <string>

#include "server/net/asio.hpp"

namespace holdfast::server {

// Implements sd_notify() directly, which takes only one datagram. Linking libsystemd for it would
// pull in many other libraries.
void notify_service_manager(std::string_view state) {
  using Datagrams = asio::local::datagram_protocol;
  const char* const variable = std::getenv("NOTIFY_SOCKET");
  if (variable == nullptr || *variable == '\0') return;
  std::string path = variable;
  if (path.starts_with('@')) path.front() = '\0';  // an abstract socket
  try {
    asio::io_context io(1);
    Datagrams::socket(io, Datagrams()).send_to(asio::buffer(state), Datagrams::endpoint(path));
  } catch (const boost::system::system_error& error) {
    spdlog::warn("can't notify the service manager at NOTIFY_SOCKET={}: {}", variable,
                 error.code().message());
  }
}

}  // namespace holdfast::server
