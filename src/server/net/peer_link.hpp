#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/address.hpp"
#include "base/prng.hpp"
#include "server/net/transport.hpp"
#include "wire/frame.hpp"

namespace holdfast::server {

// How long a peer may take to send its hello on a new connection.
inline constexpr auto kHelloTimeout = std::chrono::seconds(5);

// A connection to a peer, for sending messages. When it breaks, it is opened again after a pause,
// at the next address of the peer. The pause grows up to one second while attempts fail.
//
//   pausing -> resolving -> connecting -> proving -> awaiting hello -> up -> pausing
//
// Proving is the TLS handshake, if connections between nodes are secured.
//
// While the connection is not up, messages are dropped. When it breaks, the waiting messages are
// dropped too. The Raft core repeats the messages that are still needed.
//
// The object may be destroyed at any time, also within a call of its Events.
class PeerLink {
 public:
  struct Failure {
    Address address;
    std::string reason;
    // True if the peer closed an established connection. Most likely its process has ended.
    bool by_peer = false;
  };

  class Events {
   public:
    virtual ~Events() = default;
    // See node::PeerEvents.
    virtual wire::Hello hello_to(NodeId peer) const = 0;
    virtual std::optional<std::string> objection_to_answer(const wire::Hello& hello) = 0;
    // The connection is established. The peer answered our hello with this one.
    virtual void link_up(NodeId peer, const wire::Hello& hello) = 0;
    // The connection broke or could not be established. Another attempt follows.
    virtual void link_down(NodeId peer, const Failure& failure) = 0;
    // The peer receives messages too slowly, so the waiting ones were dropped.
    virtual void link_overflowed(NodeId peer) = 0;
  };

  struct Config {
    NodeId peer;
    std::vector<Address> addresses;  // at least one
    // How many bytes may wait while earlier ones are being sent. One message may wait even if it is
    // larger.
    std::size_t queue_bytes_max = 64 << 20;
    std::uint64_t seed = 1;
    // Secures the connections; null: they are not encrypted. It must outlive this object.
    Transport* transport = nullptr;
    // The common name that the peer's certificate must have, if it has one.
    std::string certificate_name = {};
    bool is_only_for_loopback = false;  // see node::admits_only_loopback()
  };

  PeerLink(asio::any_io_executor loop, Config config, Events& events);
  ~PeerLink();
  PeerLink(const PeerLink&) = delete;
  PeerLink& operator=(const PeerLink&) = delete;

  // Connects without waiting for the end of the pause, and replaces an attempt that hangs. To be
  // called when the peer is known to be reachable.
  void dial_now();
  // Replaces an attempt to connect that has taken longer than a second. It may have begun while the
  // peer could not be reached, and now wait until the kernel repeats its packets. The new attempt
  // has the whole timeout, because the line or a machine may just be slow.
  void redial_if_hung();
  // Breaks the connection if it leads to a process with another data folder than this one. The
  // peer was replaced, but its old process still runs.
  void leave_other_than(std::uint64_t directory);
  // Sets the addresses for later attempts to connect. REQUIRES: there is at least one.
  void set_addresses(std::vector<Address> addresses);
  // Returns the size of the encoded message; zero if it is dropped.
  std::size_t send(const wire::PeerMessage& message);
  // Starts sending the waiting messages.
  void flush();

  bool is_up() const;
  bool is_sending() const;  // earlier messages wait until the socket takes them

 private:
  struct Attempt;
  struct Handle;

  void pause();
  void dial();
  void resolved(const ErrorCode& error, const std::vector<tcp::endpoint>& endpoints);
  void connected(const ErrorCode& error);
  void proved(std::expected<Channel, std::string> channel);
  void introduce();
  void read();
  void received(std::size_t size);
  void received_hello(const wire::Hello& hello);
  void write_frames();
  void write_next();
  void fail(const ErrorCode& error);
  void fail(const std::string& reason, bool by_peer = false);
  void drop_queue();
  NodeId peer() const { return config_.peer; }
  const Address& address() const {
    return config_.addresses[failed_attempts_ % config_.addresses.size()];
  }

  const asio::any_io_executor loop_;
  Config config_;
  Events& events_;
  Prng prng_;
  const std::shared_ptr<Handle> handle_;
  std::shared_ptr<Attempt> attempt_;
  std::vector<wire::Frame> queue_;
  std::size_t queue_bytes_ = 0;
  std::size_t failed_attempts_ = 0;
  Duration pause_;  // before the next attempt to connect, without its random part
};

}  // namespace holdfast::server
