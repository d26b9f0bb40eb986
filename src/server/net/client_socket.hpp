#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "server/net/transport.hpp"

namespace holdfast::server {

// After this time without a message, the kernel checks whether the client still exists, and closes
// the connection after twice the time if it does not answer. Zero: never.
void set_keepalive(tcp::socket& socket, Duration time);
// Switches Nagle's algorithm off, and lets the kernel close the connection when the peer has
// acknowledged nothing for about three seconds.
void prepare_peer_socket(tcp::socket& socket);

// The non-blocking socket of a client, or of a peer that has connected. It is taken away from Asio,
// because Poller watches it.
class ClientSocket {
 public:
  enum class Error { kWouldBlock, kEnded, kBroken };

  explicit ClientSocket(Channel channel);
  ~ClientSocket() { close(); }
  ClientSocket(const ClientSocket&) = delete;
  ClientSocket& operator=(const ClientSocket&) = delete;

  int fd() const { return fd_; }
  const std::string& address() const { return address_; }  // the client's, HOST:PORT
  const std::string& local_address() const { return local_address_; }
  // The common name of the client's certificate. Absent if it has shown none.
  std::optional<std::string> certificate_name() const;

  // Returns bytes that have arrived. They are valid until the next call for any socket.
  std::expected<std::string_view, Error> read();
  // Reads into the caller's buffer. REQUIRES: !is_encrypted() and !has_unread().
  std::expected<std::size_t, Error> read(std::span<char> buffer);
  bool is_encrypted() const { return session_ != nullptr; }
  const std::string& failure() const { return failure_; }  // why a read has returned kBroken
  // Whether read() has something to return although the kernel has not.
  bool has_unread() const { return !early_.empty() || end_; }
  // Returns how many bytes the kernel has taken. After kWouldBlock, the next call must begin with
  // the same bytes, because they may be encrypted already.
  std::expected<std::size_t, Error> write(std::string_view bytes);
  // The same for bytes that lie in several places. REQUIRES: there is a first part.
  std::expected<std::size_t, Error> write_parts(std::span<const std::string_view> parts);
  // Tells the client that no more output follows. Returns false if the socket is broken.
  bool end_output();
  void close();

 private:
  std::expected<std::size_t, Error> write_encrypted(std::string_view bytes);

  std::string address_;
  std::string local_address_;
  std::unique_ptr<tls::Session> session_;  // null: the connection is not encrypted
  std::string early_;                      // arrived during the handshake, and not read yet
  std::optional<Error> end_;               // came with the last bytes, and was not reported yet
  std::string encrypted_;                  // the kernel has not taken all of it
  std::size_t encrypted_sent_ = 0;         // bytes that the kernel has taken
  std::size_t encrypted_from_ = 0;         // how many bytes were encrypted
  std::string failure_;
  int fd_;
};

}  // namespace holdfast::server
