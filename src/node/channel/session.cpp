#include "node/channel/session.hpp"

#include <algorithm>

namespace holdfast::node {

namespace {

// A probe is a frame that asks the peer for an acknowledgement. After a frame was lost, a sender
// with unacknowledged data probes every kProbeInterval, until kLossMemory has passed. At other
// times the keep-alives serve as probes, so a healthy link needs no extra frames.
constexpr Duration kProbeInterval = std::chrono::milliseconds(25);
constexpr Duration kLossMemory = std::chrono::seconds(5);
constexpr std::size_t kUntoldBytesMax = 64 << 10;

}  // namespace

// Returns false for a frame of another session. Such a frame is either late or means that the peer
// has begun a new session. This end sends a frame to find out: if the peer no longer has this
// session, it answers with a farewell().
bool ChannelSession::accepts(const wire::ChannelFrame& frame) {
  if (!is_open_ && !frame.has_ended) {
    peer_id_ = frame.from;
    is_open_ = frame.to == id_;
    owes_frame_ = true;
  }
  if (!is_open_ || frame.from != peer_id_ || frame.to != id_) {
    owes_frame_ |= !frame.has_ended;
    return false;
  }
  if (frame.has_ended) end();
  return !has_ended_;
}

void ChannelSession::receive(Instant now, const wire::ChannelFrame& frame,
                             const ReceiveWindow::Deliver& deliver) {
  if (!accepts(frame)) return;
  if (frame.serial > seen_) note_newest(now, frame);
  untold_bytes_ += frame.bytes.size();
  owes_frame_ |= frame.wants_answer || untold_bytes_ >= kUntoldBytesMax;
  in_.add(frame.fragment, frame.bytes, [&](MessageType type, std::string_view fields) {
    if (!has_ended_) deliver(type, fields);
  });
}

void ChannelSession::note_newest(Instant now, const wire::ChannelFrame& frame) {
  const bool has_gap = seen_ != 0 && frame.serial != seen_ + 1;
  seen_ = frame.serial;
  if (out_.confirm(frame)) progress_at_ = now;
  if (!needs_answer()) is_waiting_ = false;
  const Duration pause = std::min(now - std::exchange(seen_at_, now), kKeepAlive);
  ignored_for_ = std::min(ignored_for_ + pause, stuck_for(now));
  if (has_gap || out_.has_losses()) lossy_until_ = now + kLossMemory;
  // After a loss, acknowledge each fragment at once, so that the peer resends missing ones quickly.
  owes_frame_ |= frame.fragment != 0 && now < lossy_until_;
}

void ChannelSession::expect_losses(Instant now) {
  lossy_until_ = now + kLossMemory;
  owes_frame_ = true;
}

std::optional<wire::ChannelFrame> ChannelSession::take_frame(Instant now) {
  if (has_ended_ || now < next_deadline()) return std::nullopt;
  wire::ChannelFrame frame{.from = id_, .to = peer_id_, .serial = ++serial_, .seen = seen_};
  in_.fill(frame);
  if (is_open_ && out_.can_send()) {
    out_.fill(frame);
  } else {
    // Don't ask for an answer in a frame that is itself an answer. Otherwise the two ends would
    // answer each other for ever.
    frame.wants_answer = !is_open_ || (needs_answer() && !owes_frame_);
  }
  if (!std::exchange(is_waiting_, needs_answer())) progress_at_ = now;
  owes_frame_ = false;
  untold_bytes_ = 0;
  told_at_ = now;
  return frame;
}

Instant ChannelSession::next_deadline() const {
  if (owes_frame_ || (is_open_ && out_.can_send())) return Instant();
  if (!needs_answer()) return keeps_alive_ ? told_at_ + kKeepAlive : Instant::max();
  return told_at_ + (!is_open_ || told_at_ < lossy_until_ ? kProbeInterval : kKeepAlive);
}

void ChannelSession::end() {
  has_ended_ = true;
  const SendWindow freed = std::exchange(out_, {});
}

}  // namespace holdfast::node
