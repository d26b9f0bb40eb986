#pragma once

#include <array>
#include <expected>
#include <functional>
#include <memory>
#include <string>

#include "server/net/transport.hpp"

namespace holdfast::server {

// The handshake of one connection. The object keeps itself alive until it is finished, which takes
// ten seconds at most.
class Handshake : public std::enable_shared_from_this<Handshake> {
 public:
  // Called once. The error says why the other side is refused.
  using Done = std::function<void(Handshake&, std::expected<void, std::string>)>;
  // The error begins with this text if TLS itself has refused the connection.
  static constexpr const char* kFailed = "the TLS handshake failed: ";

  // `is_accepted`: the other side has opened the connection.
  Handshake(Channel channel, bool is_accepted, bool allows_plaintext, Done done);

  void start();
  void close(const std::string& reason) { finish(std::unexpected(reason)); }

  const std::string& address() const { return address_; }  // of the other side
  // REQUIRES: the handshake has succeeded.
  Channel take_channel() { return std::move(channel_); }

 private:
  void proceed();
  void read();
  void received(std::string_view bytes);
  void received_plaintext(std::string_view bytes);
  void finish(std::expected<void, std::string> result);

  Channel channel_;
  std::string address_;
  bool may_be_plaintext_;  // nothing has arrived yet from a client that may not speak TLS
  bool allows_plaintext_;
  Done done_;  // empty once it was called
  asio::steady_timer timer_;
  std::array<char, 4096> input_;
  std::string output_;
};

}  // namespace holdfast::server
