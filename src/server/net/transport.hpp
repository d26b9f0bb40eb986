#pragma once

#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "server/net/asio.hpp"
#include "server/net/listener.hpp"
#include "tls/context.hpp"
#include "tls/examination.hpp"
#include "tls/session.hpp"

namespace holdfast::server {

// A connection whose other side has proved what this node demands of it.
struct Channel {
  tcp::socket socket;
  std::unique_ptr<tls::Session> session = nullptr;  // null: the connection is not encrypted
  std::string received = {};                        // what has arrived already, decrypted
};

// How connections are secured.
struct Security {
  tls::Context context;
  // The files from which the context was made. When they change, new connections use their new
  // content, unless it is worse: see tls::CertificateReloader. Absent: it was made from a secret.
  std::optional<tls::Files> files;
  tls::Demand demand = tls::Demand::kNone;  // as in Context::from_files()
  tls::Use use = {};                        // of the certificate in `files`
  // Also accepts connections without TLS, while a cluster changes from one to the other.
  bool allows_plaintext = false;
  // If set, connections that don't come from loopback are closed before the handshake, so that they
  // can't even try a secret. This is the reason in the log.
  std::optional<std::string> refusal_beyond_loopback = {};
  std::size_t handshakes_max = 128;  // with others that have connected, unfinished
  // The handshakes have a low priority, so they may take seconds on a busy machine.
  bool handshakes_yield = false;
  // If set, is called on another thread when `files` have made a new context.
  std::function<void(const tls::Context&)> renewed = {};
  // If set, is called on another thread with each accepted connection. It returns true if it has
  // taken the connection, which the event loop then does not get.
  std::function<bool(Channel&)> divert = {};
  // If set, is called in the event loop when TLS has refused a connection from this address.
  std::function<void(const std::string&)> failed = {};
};

// The address of the other side, HOST:PORT.
std::string remote_address(const tcp::socket& socket);

// Logs why connections were closed: each reason once for each host, so that a program that connects
// again and again does not fill the disk with log lines.
class RefusalLog {
 public:
  // `connections` says in log lines which ones are meant, for example "to the peer port".
  explicit RefusalLog(std::string connections) : connections_(std::move(connections)) {}
  // `address` is that of the other side, HOST:PORT.
  void report(const std::string& address, const std::string& reason);

 private:
  std::string connections_;
  std::map<std::string, int> reported_;  // by host and reason
};

// Accepts and opens connections. If they are secured, a thread of its own accepts them and performs
// the handshakes, so that these delay nobody who is connected. The event loop does not hear of a
// connection before the other side has proved itself.
class Transport {
 public:
  using Accepted = std::function<void(Channel)>;
  using Opened = std::function<void(std::expected<Channel, std::string>)>;

  // `remote` says in log lines who connects, for example "a client". `accepted` is called in the
  // event loop of `loop` for each connection. Without `security`, connections are not encrypted.
  // One turn of the loop then accepts up to `plain_at_once` of them.
  // REQUIRES: that event loop outlives this object.
  Transport(const asio::any_io_executor& loop, tcp::acceptor acceptor, const std::string& remote,
            std::optional<Security> security, Accepted accepted, int plain_at_once = 1);
  ~Transport();
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;

  void start();
  void stop_accepting();
  // Performs the handshake on a socket that this node has connected to another one. Calls `opened`
  // in the event loop, with an error if the other side does not prove itself.
  // REQUIRES: is_secured().
  void open(tcp::socket socket, Opened opened);
  Listener* plain_listener() { return plain_.get(); }  // null if connections are secured
  bool is_secured() const { return secure_ != nullptr; }
  bool allows_plaintext() const;

 private:
  class Secure;

  // Exactly one of them is set.
  std::unique_ptr<Listener> plain_;
  std::unique_ptr<Secure> secure_;
};

}  // namespace holdfast::server
