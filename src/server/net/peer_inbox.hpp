#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/address.hpp"
#include "server/net/client_socket.hpp"
#include "server/net/event_loop.hpp"
#include "wire/frame.hpp"

namespace holdfast::server {

// A connection that a peer has opened to this node, for receiving the peer's messages.
class PeerInbox final : public std::enable_shared_from_this<PeerInbox>, private Poller::Events {
 public:
  class Events {
   public:
    virtual ~Events() = default;
    // See node::PeerEvents.
    virtual wire::Hello hello_to(NodeId peer) const = 0;
    virtual std::optional<std::string> objection_to(const wire::Hello& hello) = 0;
    virtual void introduced(const wire::Hello& hello) = 0;
    virtual void received(NodeId from, wire::PeerMessage message) = 0;
    virtual void is_receiving(NodeId from) = 0;
    virtual void has_read(std::size_t bytes) = 0;
    // `reason` is for the log; empty if there is nothing to report.
    virtual void closed(PeerInbox& inbox, const std::string& reason) = 0;
  };

  // `certified` is the node to which the peer's certificate belongs; zero if it has none.
  PeerInbox(EventLoop& loop, Channel channel, NodeId certified, Events& events);

  void start();
  // Reads the messages that have arrived by now, up to about a megabyte.
  void read_arrived();
  void close(const std::string& reason);
  NodeId peer() const { return hello_.from; }  // zero before its hello has arrived
  const wire::Hello& hello() const { return hello_; }
  const std::string& address() const { return socket_.address(); }

 private:
  void ready(bool is_broken) override;
  // Reads until a read returns fewer bytes than `least`.
  void read(std::size_t least);
  // Reads once, and gives the bytes to `reader_`.
  std::expected<std::size_t, ClientSocket::Error> read_into_reader();
  // Returns the number of bytes; zero if no more have arrived, or if the connection is closed.
  std::size_t read_some();
  void handle_all();
  void handle_hello(const wire::Hello& hello);
  void refuse(wire::FrameError error);
  void write_then(std::string_view bytes, const std::string& reason_to_close);

  ClientSocket socket_;
  std::optional<Poller::Registration> watch_;  // until the socket is closed
  NodeId certified_;
  asio::steady_timer hello_timer_;
  Events& events_;
  wire::Hello hello_;
  bool is_open_ = true;
  wire::FrameReader reader_;
};

}  // namespace holdfast::server
