#include "node/channel/channels.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/patience.hpp"
#include "base/prng.hpp"
#include "base/slot.hpp"

namespace holdfast::node {

namespace {

// The event loop runs at least once per report interval, so a longer gap means a stalled process.
constexpr Duration kTurnGapMax = wire::kReportInterval;
// A session survives a broken connection if the peer is connected again within this time.
constexpr Duration kReconnectPatience = std::chrono::seconds(1);
// A session is reset if its peer has been silent for request-timeout and more than this many bytes
// are queued for it.
constexpr std::size_t kBytesForSilentPeerMax = 4 * kWindowBytes;

}  // namespace

Channels::Channels(Context& node, std::uint64_t seed)
    : node_(node), last_id_(Prng(seed).next() >> 1), flushed_at_(node.started) {}

Instant Channels::running_time() const {
  return std::min(node_.now(), flushed_at_ + kTurnGapMax) - stalled_;
}

Duration Channels::silence(NodeId peer) const {
  const auto found = peers_.find(peer);
  const Instant heard_at = found == peers_.end() ? Instant() : found->second.heard_at;
  return std::max(Duration(), running_time() - std::max(heard_at, node_.started));
}

Duration Channels::stuck_for(NodeId peer) const {
  const auto found = sessions_.find(peer);
  return found == sessions_.end() ? Duration() : found->second.ignored_for();
}

std::size_t Channels::unconfirmed_bytes(NodeId peer) const {
  const auto found = sessions_.find(peer);
  return found == sessions_.end() ? 0 : found->second.unconfirmed_bytes();
}

void Channels::add_handler(MessageType type, Handler handler) {
  CHECK(!handlers_.contains(type));
  handlers_[type] = std::move(handler);
}

// Returns the session with the peer, and creates it if necessary. Only sessions with other shards
// send keep-alives, because within a cluster the regular reports show that a peer is alive.
ChannelSession& Channels::session_with(NodeId peer) {
  if (const auto found = sessions_.find(peer); found != sessions_.end()) return found->second;
  const Instant time = running_time();
  peers_[peer].usable_at = time;
  const bool is_far = static_cast<bool>(shard_of(peer));
  return sessions_.try_emplace(peer, ++last_id_, is_far, time).first->second;
}

void Channels::reset(NodeId peer) {
  session_with(peer).end();
  due_ = Instant();
}

void Channels::introduced(const wire::Hello& hello) {
  heard(hello.from);
  link_reset(hello.from);
}

void Channels::heard(NodeId peer) {
  peers_[peer].heard_at = running_time();
}

void Channels::link_reset(NodeId peer) {
  const auto found = sessions_.find(peer);
  if (found == sessions_.end()) return;
  found->second.expect_losses(running_time());
  due_ = Instant();
}

void Channels::lost(NodeId peer) {
  if (sessions_.contains(peer) && !node_.environment.is_connected(peer)) reset(peer);
}

void Channels::receive(NodeId from, const wire::PeerMessage& message) {
  heard(from);
  const auto* frame = std::get_if<wire::ChannelFrame>(&message);
  if (frame == nullptr) return;
  if (frame->from != 0) return receive_in_session(from, *frame);
  const std::string_view announced = frame->bytes.view();
  if (announced.size() >= MessageHead::kBytes)
    deliver(from, MessageHead::of(announced).type, announced.substr(MessageHead::kBytes));
}

void Channels::receive_in_session(NodeId from, const wire::ChannelFrame& frame) {
  due_ = Instant();
  const auto found = sessions_.find(from);
  const bool is_known = found != sessions_.end();
  if (frame.to != 0 && !frame.has_ended && (!is_known || frame.to != found->second.id())) {
    frames_.push_back(
        {from, wire::ChannelFrame{.from = frame.to, .to = frame.from, .has_ended = true}});
  }
  if (!is_known && !frame.wants_answer) return;
  ChannelSession& session = session_with(from);
  session.receive(peers_[from].heard_at, frame,
                  [&](MessageType type, std::string_view fields) { deliver(from, type, fields); });
  if (session.has_ended()) report_resets();
}

void Channels::deliver(NodeId from, MessageType type, std::string_view fields) {
  const auto handler = handlers_.find(type);
  if (handler == handlers_.end() || handler->second(from, fields)) return;
  node_.log(LogLevel::kWarning,
            "peer {}: it sent a malformed message of type {}, so the requests between the two "
            "nodes are given up",
            peer_name(from), std::to_underlying(type));
  reset(from);
}

// Whether the session should be reset because the peer is disconnected, is silent, or acknowledges
// nothing. The last case detects a link that works only from the peer to this node.
bool Channels::is_hopeless(NodeId peer, const ChannelSession& session, Instant time) {
  Peer& known = peers_[peer];
  if (node_.environment.is_connected(peer)) known.usable_at = time;
  const Duration silent_for = silence(peer);
  return time - known.usable_at > stretched(kReconnectPatience) ||
         std::max(silent_for, session.stuck_for(time)) > node_.work_time_max() ||
         (silent_for > node_.options.replica.request_timeout &&
          session.unconfirmed_bytes() > kBytesForSilentPeerMax);
}

void Channels::report_resets() {
  std::vector<NodeId> ended;
  for (const auto& [peer, session] : sessions_) {
    if (session.has_ended()) ended.push_back(peer);
  }
  for (const NodeId peer : ended) {
    frames_.push_back({peer, sessions_.extract(peer).mapped().farewell()});
    node_.log(LogLevel::kDebug, "peer {}: the session of its channel has ended", peer_name(peer));
    node_.has_work = true;
    for (const auto& listener : listeners_) listener(peer);
  }
}

void Channels::flush(Instant now) {
  stalled_ += std::max(Duration(), now - flushed_at_ - kTurnGapMax);
  flushed_at_ = now;
  if (now < due_ || node_.exit) return;
  const Instant time = now - stalled_;
  if (time >= check_at_) {
    check_at_ = time + ChannelSession::kKeepAlive;
    for (auto& [peer, session] : sessions_) {
      if (is_hopeless(peer, session, time)) session.end();
    }
  }
  report_resets();
  Instant next = check_at_;
  for (auto& [peer, session] : sessions_) {
    while (auto frame = session.take_frame(time)) frames_.push_back({peer, std::move(*frame)});
    next = std::min(next, session.has_ended() ? time : session.next_deadline());
  }
  due_ = sessions_.empty() ? Instant::max() : next + stalled_;
  if (!frames_.empty()) node_.environment.send(std::exchange(frames_, {}));
}

}  // namespace holdfast::node
