#include "sim/network.hpp"

#include "base/checksum.hpp"
#include "base/overload.hpp"
#include "wire/frame.hpp"

namespace holdfast::sim {

namespace {

constexpr Duration kQueueTimeMax = std::chrono::seconds(1);
using std::chrono::milliseconds;

constexpr Duration kHoldMin = milliseconds(200);
constexpr Duration kHoldRange = milliseconds(1999);
constexpr Duration kAtOnce = std::chrono::microseconds(200);
constexpr std::uint64_t kFrame = std::uint64_t{1} << 56;  // kinds of events, for Events::at()
constexpr std::uint64_t kReset = std::uint64_t{2} << 56;
constexpr std::uint64_t kLost = std::uint64_t{20} << 56;
constexpr Duration kReconnect = milliseconds(1);
// While a large frame is under way, the receiver gets a part of it at such intervals.
constexpr Duration kPart = milliseconds(50);
constexpr std::uint64_t kPartArrives = std::uint64_t{24} << 56;

std::uint64_t subject(NodeId from, NodeId to) {
  return from.value() << 8 | to.value();
}

}  // namespace

NetworkConditions mit_reliable() {
  NetworkConditions conditions;
  conditions.delay_min = std::chrono::microseconds(0);
  conditions.delay_max = kAtOnce;
  return conditions;
}

NetworkConditions mit_unreliable() {
  NetworkConditions conditions;
  conditions.delay_min = milliseconds(0);
  conditions.delay_max = milliseconds(26);
  conditions.uniform = true;
  conditions.reply_delay_max = kAtOnce;
  conditions.loss = 0.1;
  return conditions;
}

NetworkConditions mit_long_reordering() {
  NetworkConditions conditions = mit_unreliable();
  conditions.reply_hold = 600.0 / 900.0;
  return conditions;
}

std::string_view to_string(Delivery delivery) {
  switch (delivery) {
    case Delivery::kArrives:
      return "arrives";
    case Delivery::kLost:
      return "lost";
    case Delivery::kCut:
      return "cut";
    case Delivery::kDamaged:
      return "damaged";
  }
  return {};
}

std::string_view to_string(Health health) {
  switch (health) {
    case Health::kUp:
      return "up";
    case Health::kDown:
      return "down";
    case Health::kPaused:
      return "paused";
    case Health::kRefused:
      return "refused to start";
  }
  return {};
}

bool is_reply(const wire::PeerMessage& message) {
  const auto* raft = std::get_if<raft::Message>(&message);
  return raft != nullptr && (std::holds_alternative<raft::VoteResponse>(*raft) ||
                             std::holds_alternative<raft::AppendResponse>(*raft) ||
                             std::holds_alternative<raft::HeartbeatResponse>(*raft) ||
                             std::holds_alternative<raft::ReadIndexResponse>(*raft));
}

std::string_view name_of(const wire::PeerMessage& message) {
  if (std::holds_alternative<wire::Forward>(message)) return "Forward";
  if (std::holds_alternative<wire::SnapshotChunk>(message)) return "SnapshotChunk";
  if (std::holds_alternative<wire::SnapshotAck>(message)) return "SnapshotAck";
  if (std::holds_alternative<wire::ColdFileRequest>(message)) return "ColdFileRequest";
  if (std::holds_alternative<wire::ColdFileChunk>(message)) return "ColdFileChunk";
  if (std::holds_alternative<wire::ValueRequest>(message)) return "ValueRequest";
  if (std::holds_alternative<wire::ValueCopy>(message)) return "ValueCopy";
  if (std::holds_alternative<wire::PartRequest>(message)) return "PartRequest";
  if (std::holds_alternative<wire::PartCopy>(message)) return "PartCopy";
  if (std::holds_alternative<wire::Alive>(message)) return "Alive";
  if (std::holds_alternative<wire::Report>(message)) return "HeartbeatReport";
  if (std::holds_alternative<wire::LeaseRequest>(message)) return "HeartbeatLeaseRequest";
  if (std::holds_alternative<wire::LeaseGrant>(message)) return "HeartbeatLeaseGrant";
  if (std::holds_alternative<wire::ChannelFrame>(message)) return "Channel";
  using View = std::string_view;
  return std::visit(
      Overload{[](const raft::VoteRequest& m) -> View { return m.pre ? "PreVote" : "RequestVote"; },
               [](const raft::VoteResponse& m) -> View { return m.granted ? "Vote" : "NoVote"; },
               [](const raft::AppendRequest&) -> View { return "AppendEntries"; },
               [](const raft::AppendResponse& m) -> View { return m.accepted ? "Ack" : "Reject"; },
               [](const raft::Heartbeat&) -> View { return "Heartbeat"; },
               [](const raft::HeartbeatResponse&) -> View { return "HeartbeatAck"; },
               [](const raft::ReadIndexRequest&) -> View { return "ReadIndex"; },
               [](const raft::ReadIndexResponse&) -> View { return "ReadIndexAnswer"; },
               [](const raft::TimeoutNow&) -> View { return "TimeoutNow"; },
               [](const raft::Removed&) -> View { return "Removed"; },
               [](const raft::SuspicionRequest&) -> View { return "Suspicion"; },
               [](const raft::SuspicionResponse&) -> View { return "SuspicionAnswer"; }},
      std::get<raft::Message>(message));
}

void Network::send(NodeId from, NodeId to, const wire::PeerMessage& message) {
  const Link link{from, to};
  const bool reply = is_reply(message);
  Duration delay = draw_delay(link, reply);
  if (is_cut(from, to)) {
    ++counts_.cut;
    report_sent(link, message, delay, Delivery::kCut);
    return;
  }
  if (rng_.chance(conditions_.loss)) {
    ++counts_.lost;
    report_sent(link, message, delay, Delivery::kLost);
    return;
  }
  std::string frame = wire::encode(message).flatten();
  events_.note(checksum(frame));
  const auto queued = queue(link, frame.size());
  if (!queued) {
    ++counts_.lost;
    report_sent(link, message, delay, Delivery::kLost);
    return;
  }
  delay += *queued;
  if (rng_.chance(conditions_.tear)) {
    return tear(report_sent(link, message, delay, Delivery::kDamaged), delay, std::move(frame));
  }
  if (rng_.chance(conditions_.duplication)) {
    ++counts_.duplicated;
    const Duration again = draw_delay(link, reply);
    carry(report_sent(link, message, again, Delivery::kArrives), again, frame);
  }
  const bool damaged = rng_.chance(conditions_.damage);
  if (damaged) {
    ++counts_.damaged;
    const std::uint64_t bit = rng_.below(frame.size() * 8);
    frame[bit / 8] = static_cast<char>(frame[bit / 8] ^ (1 << bit % 8));
  }
  carry(report_sent(link, message, delay, damaged ? Delivery::kDamaged : Delivery::kArrives), delay,
        std::move(frame));
}

std::optional<Duration> Network::queue(const Link& link, std::size_t bytes) {
  const auto largest = bytes_max_.find(link);
  if (largest != bytes_max_.end() && bytes > largest->second) return std::nullopt;
  if (conditions_.bytes_per_second == 0) return Duration();
  Instant& busy_until = busy_until_[link];
  const Instant begin = std::max(busy_until, events_.now());
  if (begin - events_.now() > kQueueTimeMax) return std::nullopt;
  busy_until =
      begin + Duration(static_cast<std::int64_t>(bytes * 1'000'000 / conditions_.bytes_per_second));
  for (Instant part = begin + kPart; part < busy_until; part += kPart) {
    events_.after(part - events_.now(), kPartArrives | subject(link.first, link.second),
                  [this, link, resets = resets_[link]] {
                    if (cut_.contains(link) || resets_[link] != resets) return;
                    receiver_.part_arrived(link.second, link.first);
                  });
  }
  return busy_until - events_.now();
}

void Network::lose_large(NodeId from, NodeId to, std::size_t bytes_max) {
  if (bytes_max == 0) {
    bytes_max_.erase({from, to});
  } else {
    bytes_max_[{from, to}] = bytes_max;
  }
}

Duration Network::draw_delay(const Link& link, bool is_reply) {
  const Duration low = conditions_.delay_min;
  const Duration high = is_reply ? conditions_.reply_delay_max.value_or(conditions_.delay_max)
                                 : conditions_.delay_max;
  Duration delay = conditions_.uniform ? rng_.between(low, high) : rng_.mostly_low(low, high);
  if (rng_.chance(conditions_.hold) || (is_reply && rng_.chance(conditions_.reply_hold))) {
    ++counts_.held;
    delay += kHoldMin + rng_.between(Duration(0), rng_.between(Duration(0), kHoldRange));
  }
  if (const auto slow = slow_.find(link); slow != slow_.end()) delay += slow->second;
  return delay;
}

void Network::carry(const Flight& flight, Duration delay, std::string frame) {
  events_.after(delay, kFrame | subject(flight.link.first, flight.link.second),
                [this, flight, frame = std::move(frame)] { arrive(flight, frame); });
}

void Network::arrive(const Flight& flight, const std::string& frame) {
  const auto& [from, to] = flight.link;
  if (cut_.contains(flight.link) || resets_[flight.link] != flight.resets) {
    ++counts_.cut;
    if (observer_ != nullptr) observer_->message_cut(events_.now(), flight.number);
    return;
  }
  flight.is_reply ? ++counts_.replies : ++counts_.requests;
  if (!flight.is_reply) ++requests_to_[to];
  counts_.bytes += frame.size();
  receiver_.frame_arrived(to, from, frame);
}

void Network::tear(Flight flight, Duration delay, std::string frame) {
  ++counts_.torn;
  flight.is_reply = true;  // a part of a request must not be counted as a request
  frame.resize(rng_.below(frame.size()));
  const auto& [from, to] = flight.link;
  events_.after(delay, kFrame | subject(from, to), [this, flight, frame = std::move(frame)] {
    arrive(flight, frame);
    if (resets_[flight.link] == flight.resets) reset_link(flight.link.first, flight.link.second);
  });
}

void Network::reset_link(NodeId a, NodeId b) {
  ++resets_[{a, b}];
  ++resets_[{b, a}];
  events_.after(kReconnect, kReset | subject(a, b),
                [this, a, b] { receiver_.link_was_reset(a, b); });
}

void Network::process_ended(NodeId node, NodeId peer) {
  const Duration delay = draw_delay({node, peer}, true);
  events_.after(delay, kLost | subject(node, peer), [this, node, peer] {
    if (!is_cut(node, peer)) receiver_.peer_was_lost(peer, node);
  });
}

void Network::cut(NodeId from, NodeId to) {
  if (!cut_.insert({from, to}).second || observer_ == nullptr) return;
  observer_->link(events_.now(), from, to, true);
}

void Network::cut_both(NodeId a, NodeId b) {
  cut(a, b);
  cut(b, a);
}

void Network::heal() {
  while (!cut_.empty()) erase_cut(*cut_.begin());
}

void Network::heal_both(NodeId a, NodeId b) {
  erase_cut({a, b});
  erase_cut({b, a});
}

void Network::erase_cut(Link link) {
  if (cut_.erase(link) == 0 || observer_ == nullptr) return;
  observer_->link(events_.now(), link.first, link.second, false);
}

void Network::slow_down(NodeId from, NodeId to, Duration by) {
  slow_[{from, to}] = by;
}

std::uint64_t Network::requests_to(NodeId to) const {
  const auto found = requests_to_.find(to);
  return found == requests_to_.end() ? 0 : found->second;
}

Network::Flight Network::report_sent(const Link& link, const wire::PeerMessage& message,
                                     Duration delay, Delivery delivery) {
  ++last_number_;
  if (observer_ != nullptr) {
    observer_->message({last_number_, link.first, link.second, events_.now(), events_.now() + delay,
                        delivery, message});
  }
  return {link, resets_[link], last_number_, is_reply(message)};
}

}  // namespace holdfast::sim
