#pragma once

#include <chrono>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/address.hpp"
#include "base/time.hpp"
#include "resp/reply_parser.hpp"
#include "tls/session.hpp"

namespace holdfast::client {

using Clock = std::chrono::steady_clock;

inline Instant instant_of(Clock::time_point time) {
  return Instant(std::chrono::duration_cast<Duration>(time.time_since_epoch()));
}
inline Clock::time_point time_point_of(Instant instant) {
  return Clock::time_point(instant.time_since_epoch());
}

// A blocking connection to one server, which speaks RESP2. Errors are human-readable texts. After
// an error the connection must not be used any more. Not thread-safe.
//
// Each call fails when its deadline or timeout has passed. Only the resolution of a host name in
// connect() may take longer. With TLS, the server's certificate must be valid for the address.
class Connection {
 public:
  template <class T>
  using Result = std::expected<T, std::string>;

  [[nodiscard]] static Result<Connection> connect(const Address& address, Clock::time_point until,
                                                  const tls::Context* tls = nullptr);
  ~Connection();
  Connection(Connection&& other) noexcept;
  Connection& operator=(Connection&& other) noexcept;

  [[nodiscard]] Result<void> send(const std::vector<std::string>& args, Clock::time_point until);
  [[nodiscard]] Result<void> send_bytes(std::string_view bytes, Clock::time_point until);
  // Returns the next reply. Replies come in the order of the requests.
  [[nodiscard]] Result<resp::Value> receive(Clock::time_point until);
  // Waits for bytes that are no replies, such as a replication stream, and appends them to `out`.
  // With TLS it may append nothing. REQUIRES: all that arrived before was returned by receive().
  [[nodiscard]] Result<void> receive_bytes(std::string& out, Clock::time_point until);
  // Sends a command and returns its reply.
  [[nodiscard]] Result<resp::Value> call(const std::vector<std::string>& args,
                                         Clock::duration timeout = std::chrono::seconds(10));

  int socket() const { return socket_; }
  // Returns what must be written to the socket to send these bytes.
  std::string encode(std::string_view bytes);

 private:
  explicit Connection(int socket) : socket_(socket) {}
  Result<void> shake_hands(const tls::Context& tls, const std::string& host,
                           Clock::time_point until);
  Result<void> write(std::string_view bytes, Clock::time_point until);
  // Waits for bytes and passes them to the parser.
  Result<void> read(Clock::time_point until);

  int socket_;
  std::unique_ptr<tls::Session> tls_;  // null: without TLS
  resp::ReplyParser parser_;
};

}  // namespace holdfast::client
