#include "raft/progress.hpp"

#include <algorithm>

namespace holdfast::raft {

namespace {

// Requests with fewer bytes are not late on a slow connection but lost, so they are repeated
// sooner.
constexpr std::size_t kSmall = 16 << 10;
// Assumed for a node that may be down. Others are asked first until it has answered several times.
constexpr Duration kAnswerTimeUnknown = std::chrono::seconds(1);
constexpr Duration kAnswerTimeoutMin = std::chrono::milliseconds(5);
constexpr int kAnswerTimeoutFactor = 8;

}  // namespace

bool Progress::may_send(const Config& config) const {
  if (probing_) return !probe_under_way_;
  const auto without_receipt = std::ranges::upper_bound(in_flight_, receipt_, {}, &InFlight::last);
  const auto messages = static_cast<std::size_t>(in_flight_.end() - without_receipt);
  return messages < config.window_messages && bytes_in_flight_ < config.window_bytes;
}

void Progress::sent(Index last, std::size_t bytes, Instant now) {
  least_sent_ = std::min(least_sent_, last);
  asks_again_ = false;
  const bool was_idle = probing_ ? !probe_under_way_ : in_flight_.empty() || has_receipt_for_all();
  if (was_idle) progressed_at_ = now;
  if (probing_) {
    probe_under_way_ = true;
    bytes_in_flight_ = bytes;
    return;
  }
  next_ = last.next();
  in_flight_.push_back({last, bytes});
  bytes_in_flight_ += bytes;
}

bool Progress::accepted(Index match, Instant now) {
  // The answer to an earlier request may match less than the probe asks for. It does not end the
  // probe, whose own answer may still be lost.
  const bool ends_probe = probing_ && match >= next_.prev();
  if (match < least_sent_ || match < match_ || (match == match_ && !ends_probe)) return false;
  match_ = match;
  received_ = std::max(received_, match);
  next_ = std::max(next_, match.next());
  while (!in_flight_.empty() && in_flight_.front().last <= match) {
    bytes_in_flight_ -= in_flight_.front().bytes;
    in_flight_.pop_front();
  }
  if (ends_probe) {
    probing_ = probe_under_way_ = false;
    bytes_in_flight_ = 0;
  }
  progressed_at_ = now;
  resend_after_ = resend_first_;
  return true;
}

bool Progress::refused(Index rejected, Index next) {
  // A late refusal must not take back what the peer has acknowledged since.
  if (rejected <= match_ || rejected >= next_) return false;
  if (probing_ && rejected != next_.prev()) return false;
  probe_from(std::clamp(next, match_.next(), rejected));
  return true;
}

void Progress::heard(Instant now, Index received) {
  heard_ = now;
  has_answered_ = true;
  if (received > received_) {
    received_ = received;
    progressed_at_ = now;
  }
  const bool waiting = probe_under_way_ || !in_flight_.empty();
  if (!waiting || now - progressed_at_ < resend_after_) return;
  // Each request that arrives is progress, so only the time for one of them is needed.
  const std::size_t largest =
      probing_ ? bytes_in_flight_ : std::ranges::max(in_flight_, {}, &InFlight::bytes).bytes;
  if (now - progressed_at_ < resend_after_ + travel_time(largest)) return;
  progressed_at_ = now;
  const int growth_max = bytes_in_flight_ > kSmall ? 64 : 8;
  resend_after_ = std::min(resend_after_ * 2, resend_first_ * growth_max);
  // A probe would hold back new entries until the peer has synced. So if the peer has received
  // everything, an empty request asks for the acknowledgement. If the window has had no room for
  // that request, the next timeout starts the probe.
  asks_again_ = !asks_again_ && has_receipt_for_all();
  if (!asks_again_) send_again_from(std::max(match_, std::min(received, next_.prev())).next());
}

void Progress::heartbeat_sent(Round round, Instant now) {
  if (round_sent_ > round_confirmed_) return;
  round_sent_ = round;
  round_sent_at_ = now;
}

void Progress::heartbeat_answered(Round round, Instant now) {
  if (round <= round_confirmed_) return;
  if (round_sent_ > round_confirmed_)
    answer_time_ = (7 * answer_time_ + (now - round_sent_at_)) / 8;
  round_confirmed_ = round;
}

Duration Progress::expected_answer_time(Instant now) const {
  const bool is_asked = round_sent_ > round_confirmed_;
  const Duration waited = is_asked ? now - round_sent_at_ : Duration();
  return std::max(answer_time_, waited < answer_timeout() ? waited : kAnswerTimeUnknown);
}

Duration Progress::answer_timeout() const {
  return std::max(kAnswerTimeoutMin, kAnswerTimeoutFactor * answer_time_);
}

void Progress::link_reset() {
  answer_time_ = kAnswerTimeUnknown;
  received_ = match_;
  resend_after_ = resend_first_;
  if (probe_under_way_ || !in_flight_.empty()) send_again_from(match_.next());
}

// A probe is repeated as it was. Its answer tells how much of the log the peer has. That may be
// almost everything, even if the peer has not acknowledged anything in this term yet.
void Progress::send_again_from(Index next) {
  probe_from(probing_ ? next_ : next);
}

void Progress::probe_from(Index next) {
  next_ = next;
  probing_ = true;
  probe_under_way_ = false;
  receipt_ = Index();
  in_flight_.clear();
  bytes_in_flight_ = 0;
}

}  // namespace holdfast::raft
