#pragma once

#include <chrono>

#include "node/channel/windows.hpp"

namespace holdfast::node {

// One end of a session between two processes. It delivers messages once and in order, although
// frames may be lost, duplicated or late; see docs/internals/channel.md.
//
// Each end has an id that is never reused. An end opens when it receives a frame addressed to its
// id. From then on it is paired with that frame's sender, and only then does it send messages.
class ChannelSession {
 public:
  static constexpr Duration kKeepAlive = std::chrono::milliseconds(200);

  // REQUIRES: `id` is not zero.
  ChannelSession(std::uint64_t id, bool keeps_alive, Instant now)
      : id_(id), keeps_alive_(keeps_alive), progress_at_(now) {}

  template <class M>
  void send(const M& message) {
    if (!has_ended_) out_.add(message);
  }
  // `deliver` may call send() and end().
  void receive(Instant now, const wire::ChannelFrame& frame, const ReceiveWindow::Deliver& deliver);
  // Returns the next frame that is due.
  std::optional<wire::ChannelFrame> take_frame(Instant now);
  Instant next_deadline() const;
  // To be called when frames may have been lost. The session then probes more often for a while.
  void expect_losses(Instant now);

  // Frees the unconfirmed messages. No further ones are sent or delivered.
  void end();
  bool has_ended() const { return has_ended_; }
  wire::ChannelFrame farewell() const { return {.from = id_, .to = peer_id_, .has_ended = true}; }

  std::uint64_t id() const { return id_; }
  std::size_t unconfirmed_bytes() const { return out_.unconfirmed_bytes(); }
  // How long this end has been waiting for an acknowledgement.
  Duration stuck_for(Instant now) const { return is_waiting_ ? now - progress_at_ : Duration(); }
  // Like stuck_for(), but counts only the time in which frames from the peer kept arriving.
  Duration ignored_for() const { return ignored_for_; }

 private:
  bool accepts(const wire::ChannelFrame& frame);
  void note_newest(Instant now, const wire::ChannelFrame& frame);
  bool needs_answer() const { return !is_open_ || out_.unconfirmed_bytes() > 0; }

  std::uint64_t id_;
  std::uint64_t peer_id_ = 0;  // until this end is open, the sender of the last received frame
  bool keeps_alive_;
  bool is_open_ = false;
  bool has_ended_ = false;
  bool owes_frame_ = true;
  bool is_waiting_ = false;  // a frame was sent, and this end still needs an answer
  SendWindow out_;
  ReceiveWindow in_;
  std::uint64_t serial_ = 0;  // the serial number of the last frame sent
  std::uint64_t seen_ = 0;    // the highest serial that has arrived
  std::size_t untold_bytes_ = 0;
  Instant told_at_;
  Instant seen_at_;
  Duration ignored_for_ = {};
  Instant progress_at_;
  Instant lossy_until_;
};

}  // namespace holdfast::node
