#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "tls/context.hpp"

struct ssl_st;

namespace holdfast::tls {

// One side of a TLS connection, without I/O: the owner passes the bytes that arrive to receive(),
// and sends the bytes of take_output() to the other side. The handshake happens on the way.
class Session {
 public:
  struct Ended {
    std::string reason;  // empty if the other side has ended the connection in the normal way
  };

  // The side that accepts a connection.
  [[nodiscard]] static Session accept(const Context& context);
  // The side that connects. The other side's certificate must be valid for `host`, a name or an IP
  // address. If that is empty, any valid certificate is accepted, and the caller checks whose it
  // is. take_output() has the first bytes to send.
  [[nodiscard]] static Session connect(const Context& context, const std::string& host);

  // Appends what the other side has sent to `plain`. Even if the connection has ended or is broken,
  // `plain` may have got bytes, and take_output() may have some that tell the other side why.
  [[nodiscard]] std::expected<void, Ended> receive(std::string_view bytes, std::string& plain);
  // Encrypts bytes for the other side. REQUIRES: is_open().
  void send(std::string_view plain);
  // Tells the other side that this one sends nothing more.
  void end();
  std::string take_output();

  // Whether the handshake is finished: the other side has proved what the context demands.
  bool is_open() const;
  // The common name of the other side's certificate; empty if it has none. REQUIRES: is_open().
  std::string peer_name() const;
  bool has_peer_certificate() const;

 private:
  struct Free {
    void operator()(ssl_st* ssl) const;
  };
  struct Pipe;
  Session(const Context& context, bool accepts);
  std::expected<void, Ended> decrypt(std::string_view bytes, std::string& plain);

  std::shared_ptr<const Context::Shared> context_;
  std::unique_ptr<Pipe, void (*)(Pipe*)> pipe_;
  std::unique_ptr<ssl_st, Free> ssl_;
};

}  // namespace holdfast::tls
