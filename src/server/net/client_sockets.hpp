#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "node/clients.hpp"
#include "node/options.hpp"
#include "server/net/client_socket.hpp"
#include "server/net/poller.hpp"
#include "server/net/transport.hpp"

namespace holdfast::server {

// One client's connection.
//
//   open -> (end()) -> lingering -> closed
//      \______ error, abort() ______/
//
// Lingering: this side has ended its output, and discards what still arrives for at most a second.
// If the socket were closed with unread input, the kernel would reset the connection, and the
// client might lose the last reply, which says what was wrong.
class ClientSession final : public node::ClientStream,
                            public std::enable_shared_from_this<ClientSession> {
 public:
  // Adds its id to `closed` when it has closed its socket.
  ClientSession(Channel channel, std::uint64_t id, Poller& poller,
                std::vector<std::uint64_t>& closed);

  // Reports events to `client` from now on. If that is null, the node has refused the connection.
  void start(node::Client* client);
  // The socket is ready for the operation that it was watched for, or it is broken.
  void ready(bool is_broken);
  const std::string& address() const { return socket_.address(); }
  std::optional<std::string> certificate_name() const { return socket_.certificate_name(); }

  bool send(std::string bytes) override;
  void set_reading(bool reads) override;
  void read_arrived() override { read(); }
  void end() override;
  void abort() override;
  std::string local_address() const override { return socket_.local_address(); }

 private:
  enum class State : std::uint8_t { kOpen, kLingering, kClosed };

  void read();
  bool write();
  void continue_sending();
  void discard_input();
  void watch();
  void fail();

  ClientSocket socket_;
  std::uint64_t id_;
  Poller& poller_;
  std::vector<std::uint64_t>& closed_;
  node::Client* client_ = nullptr;
  State state_ = State::kOpen;
  bool is_reading_ = true;
  std::optional<Poller::Interest> watched_;
  std::string unsent_;
  std::size_t sent_ = 0;  // bytes of unsent_
  std::optional<asio::steady_timer> linger_timer_;
};

// Accepts clients, and moves bytes between their sockets and the node.
class ClientSockets final : private Poller::Events {
 public:
  // Gives a new connection to the node; returns null if the node refuses it.
  using Accept = std::function<node::Client*(ClientSession& session)>;

  // Without `security`, connections are not encrypted. Some more are accepted than the node allows
  // (Options::max_clients), so that their clients get an error reply that says why they are
  // refused. REQUIRES: `options` outlive this object.
  ClientSockets(asio::io_context& io, tcp::acceptor acceptor, std::optional<Security> security,
                const node::Options& options, Accept accept);

  void start() { transport_.start(); }
  void stop_accepting() { transport_.stop_accepting(); }
  // To be called once in each turn of the node.
  void end_turn();

 private:
  void accepted(Channel channel);
  void ready(std::uint64_t id, bool is_broken) override;

  Poller poller_;
  Transport transport_;
  const node::Options& options_;
  Accept accept_;
  std::unordered_map<std::uint64_t, std::shared_ptr<ClientSession>> sessions_;
  std::vector<std::uint64_t> closed_;  // sessions that end_turn() removes
  std::uint64_t last_id_ = 0;
};

}  // namespace holdfast::server
