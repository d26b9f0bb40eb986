#include "node/forwarding/upstream_requests.hpp"

#include <ranges>

#include "base/check.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

std::uint64_t UpstreamRequests::take_opening(Instant now) {
  if (has_epoch() || opening_ != 0 || now < opens_at_) return 0;
  return opening_ = ++last_id_;
}

std::uint64_t UpstreamRequests::add(Instant now, replica::RequestKey key, bool may_write,
                                    std::optional<kv::Routing::Source>& source) {
  // A new write must not overtake a write in `in_doubt_`. It can't, because a write needs an open
  // epoch, and opening an epoch empties `in_doubt_`.
  CHECK(!has_epoch() || in_doubt_.empty());
  Sent sent{.key = key, .at = now, .may_write = may_write};
  if (source) {
    source->epoch = sent.epoch = epoch_;
    source->seq = sent.seq = ++last_seq_;
  }
  sent_.emplace_hint(sent_.end(), ++last_id_, sent);
  return last_id_;
}

bool UpstreamRequests::receive(Instant now, forwarded::Answer&& answer) {
  if (answer.id == opening_) opened(now, answer.reply);
  const auto found = sent_.extract(answer.id);
  if (!found) return false;
  const Sent& sent = found.mapped();
  const bool ends_epoch = answer.reply.is_error(resp::ErrorCode::kUnknownOutcome) ||
                          answer.reply.refusal().kind == kv::Refusal::Kind::kEpochClosed;
  if (ends_epoch && sent.epoch == epoch_) epoch_ = 0;
  has_doubt_ |= !has_epoch() && answer.reply.is_error(resp::ErrorCode::kUnknownOutcome);
  const bool has_written = sent.may_write && !answer.reply.is_error();
  answer.key = sent.key;
  results_.emplace_back(std::move(answer));
  return has_written;
}

void UpstreamRequests::opened(Instant now, const kv::Reply& reply) {
  constexpr Duration kRetryPause = std::chrono::milliseconds(100);
  opening_ = 0;
  is_disk_full_ = reply.is_error(resp::ErrorCode::kDiskFull);
  const auto* numbers = std::get_if<kv::Reply::Array>(&reply.value);
  if (numbers == nullptr || numbers->size() < 2) {
    opens_at_ = now + kRetryPause;
    return;
  }
  const auto number_at = [&](std::size_t at) {
    const auto* number = std::get_if<std::int64_t>(&(*numbers)[at].value);
    return number == nullptr ? 0 : static_cast<std::uint64_t>(*number);
  };
  epoch_ = number_at(0);
  ++epochs_opened_;
  has_doubt_ = false;
  const std::uint64_t executed = number_at(1);
  // This node may have used higher sequence numbers before a restart.
  last_seq_ = std::max(last_seq_, executed);
  for (const Sent& sent : std::exchange(in_doubt_, {})) {
    const bool may_be_executed = sent.seq <= executed;
    finish(sent, may_be_executed);
  }
}

// Handles the requests that the stream has left unanswered. Plain reads can be retried at once.
// Writes wait in in_doubt_ until it is known whether they were executed. Reads that go through the
// log wait there too, so that they stay in order with the writes.
void UpstreamRequests::stream_ended() {
  for (const Sent& sent : sent_ | std::views::values) {
    if (sent.seq == 0) {
      finish(sent, false);
    } else {
      in_doubt_.push_back(sent);
      has_doubt_ = true;
      epoch_ = 0;
    }
  }
  sent_.clear();
  opening_ = 0;
  opens_at_ = {};
  is_disk_full_ = false;
}

void UpstreamRequests::give_up(Instant sent_until) {
  for (; !in_doubt_.empty() && in_doubt_.front().at <= sent_until; in_doubt_.pop_front())
    finish(in_doubt_.front(), true);
}

void UpstreamRequests::forget_epoch() {
  give_up(Instant::max());
  epoch_ = 0;
}

void UpstreamRequests::finish(const Sent& sent, bool may_be_executed) {
  kv::Reply reply = kv::Reply::refused({kv::Refusal::Kind::kEpochClosed});
  if (may_be_executed && sent.may_write) {
    reply = kv::Reply::error(
        resp::ErrorCode::kUnknownOutcome,
        {"the connection to the shard broke; the command may have been executed, or may still be"});
  }
  results_.emplace_back(forwarded::Answer{.reply = std::move(reply), .key = sent.key});
}

}  // namespace holdfast::node
