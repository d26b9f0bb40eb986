#pragma once

#include <sys/types.h>

#include <expected>
#include <optional>
#include <string>

#include "config/options.hpp"
#include "server/net/asio.hpp"

namespace holdfast::server {

// The file of --unixsocket, which is removed when this object is destroyed. The methods return
// errors as one-line messages for the operator.
class UnixSocket {
 public:
  UnixSocket() = default;
  ~UnixSocket();
  UnixSocket(const UnixSocket&) = delete;
  UnixSocket& operator=(const UnixSocket&) = delete;

  // Returns why open() would fail, and changes nothing. If `may_be_in_use` is set, it is no error
  // that a server already listens at the path.
  static std::optional<std::string> objection(const config::Options& options, bool may_be_in_use);

  // Listens at the path, replacing a socket that a killed server has left behind. The result is a
  // tcp::acceptor, which works because accept, read and write are the same for all stream sockets.
  [[nodiscard]] std::expected<tcp::acceptor, std::string> open(
      const asio::any_io_executor& executor, const config::Options& options);

 private:
  std::string path_;
  ino_t inode_ = 0;
};

// Returns "/PATH:0", Redis's name for both ends of a Unix socket connection, or nullopt for TCP.
std::optional<std::string> unix_address(const tcp::socket& socket);

}  // namespace holdfast::server
