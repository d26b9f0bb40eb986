#pragma once

#include <functional>
#include <map>
#include <vector>

#include "node/channel/session.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Carries typed messages of any size between this process and its peers, once and in order; see
// codec.hpp and docs/internals/channel.md. Messages belong to a session. When a session is reset,
// the last messages in each direction may be lost, and the next message begins a new session.
class Channels {
 public:
  // REQUIRES: `seed` differs at each start.
  Channels(Context& node, std::uint64_t seed);

  // Queues the message. Either it is delivered, or the session is reset. May be called at any time,
  // because it invokes no callbacks.
  template <class M>
  void send(NodeId peer, const M& message) {
    session_with(peer).send(message);
    due_ = Instant();
  }
  // Sends a small message outside the session, through Context::outbox. It is never queued behind
  // other messages, but may be lost, duplicated or late, so use it for state that is sent
  // regularly.
  template <class M>
  void announce(NodeId peer, const M& message) {
    std::string bytes;
    append_message(message, bytes);
    node_.outbox.push_back({peer, wire::ChannelFrame{.bytes = Payload(std::move(bytes))}});
  }
  // Sets the only handler for messages of type M. The string_views in a message are valid until the
  // handler returns.
  template <class M>
  void on(std::function<void(NodeId from, M&& message)> handler) {
    add_handler(M::kType, [handle = std::move(handler)](NodeId from, std::string_view fields) {
      std::optional<M> message = decode_fields<M>(fields);
      if (!message) return false;
      handle(from, std::move(*message));
      return true;
    });
  }
  // Adds a callback for resets. It runs before any message of a later session, and may call send().
  void on_reset(std::function<void(NodeId peer)> listener) {
    listeners_.push_back(std::move(listener));
  }
  // Ends the session and frees its messages. The next flush() runs the on_reset() callbacks. Until
  // then, send() drops messages to this peer, because its callers don't know of the reset yet.
  void reset(NodeId peer);

  // The time since the peer was last heard, without the time in which this process was stalled.
  Duration silence(NodeId peer) const;
  // How long the peer has kept sending frames but acknowledged none of our pending messages. A long
  // time means that the link fails in one direction, or loses large frames.
  Duration stuck_for(NodeId peer) const;
  // The bytes that the peer has not acknowledged. Bulk senders must use this for flow control. The
  // peer may delay an acknowledgement until 64 KiB have arrived or 200 ms have passed.
  std::size_t unconfirmed_bytes(NodeId peer) const;

  // These functions take the network's PeerEvents. receive() must also get the messages that are
  // not for channels, because each shows that the peer is alive.
  void introduced(const wire::Hello& hello);
  void receive(NodeId from, const wire::PeerMessage& message);
  void heard(NodeId peer);
  void link_reset(NodeId peer);
  void lost(NodeId peer);

  // Runs the on_reset() callbacks for sessions that were reset, and sends the frames that are due.
  // Must be called in each turn.
  void flush(Instant now);
  Instant next_deadline() const { return due_; }

 private:
  // A handler returns false if the message is malformed.
  using Handler = std::function<bool(NodeId from, std::string_view fields)>;
  struct Peer {
    Instant heard_at;
    // When the peer was last seen connected, or when its session began, whichever is later.
    Instant usable_at;
  };

  // Returns the time on a clock that stops while this process is stalled, so that our own stall
  // does not make peers look silent. All Instants in this class are on that clock, except
  // flushed_at_ and due_.
  Instant running_time() const;
  void add_handler(MessageType type, Handler handler);
  ChannelSession& session_with(NodeId peer);
  void receive_in_session(NodeId from, const wire::ChannelFrame& frame);
  void deliver(NodeId from, MessageType type, std::string_view fields);
  bool is_hopeless(NodeId peer, const ChannelSession& session, Instant time);
  void report_resets();

  Context& node_;
  std::uint64_t last_id_;
  std::map<MessageType, Handler> handlers_;
  std::vector<std::function<void(NodeId)>> listeners_;
  std::map<NodeId, Peer> peers_;
  std::map<NodeId, ChannelSession> sessions_;
  std::vector<replica::Outgoing> frames_;  // for the next flush()
  Instant flushed_at_;
  Duration stalled_ = {};
  Instant check_at_;
  Instant due_ = Instant::max();
};

}  // namespace holdfast::node
