#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/address.hpp"
#include "server/net/transport.hpp"
#include "wire/frame.hpp"

namespace holdfast::server {

// A connection that a peer has opened to this node, for receiving the peer's messages. The object
// keeps itself alive until it is closed.
class PeerInbox : public std::enable_shared_from_this<PeerInbox> {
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
    // `reason` is for the log; empty if there is nothing to report.
    virtual void closed(PeerInbox& inbox, const std::string& reason) = 0;
  };

  // `certified` is the node to which the peer's certificate belongs; zero if it has none.
  PeerInbox(Channel channel, NodeId certified, Events& events);

  void start();
  // Reads the messages that have arrived by now, up to about a megabyte.
  void read_arrived();
  void close(const std::string& reason);
  NodeId peer() const { return hello_.from; }  // zero before its hello has arrived
  const wire::Hello& hello() const { return hello_; }
  const std::string& address() const { return address_; }

 private:
  void read();
  // Reads once, and gives the bytes to `reader_`.
  void read_into_reader(ErrorCode& error);
  // Returns false if no more bytes have arrived, or if the connection is closed.
  bool read_some();
  void handle_all();
  void handle(wire::FrameReader::Item item);
  void handle_hello(const wire::Hello& hello);
  void refuse(wire::FrameError error);
  void write_then(std::string bytes, const std::string& reason_to_close);

  tcp::socket socket_;
  std::unique_ptr<tls::Session> session_;  // null: the connection is not encrypted
  NodeId certified_;
  asio::steady_timer hello_timer_;
  Events& events_;
  std::string address_;
  wire::Hello hello_;
  bool is_open_ = true;
  wire::FrameReader reader_;
};

}  // namespace holdfast::server
