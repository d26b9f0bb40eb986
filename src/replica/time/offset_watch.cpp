#include "replica/time/offset_watch.hpp"

#include <algorithm>

namespace holdfast::replica {

namespace {

// ClusterClock corrects a smaller difference within 30 s.
constexpr std::uint64_t kOffsetStepMinMs = 3000;
// The clocks of the peers also seem to be behind if all their messages are late. So the difference
// must be this large if the leader's own clock does not confirm it.
constexpr std::uint64_t kUnconfirmedStepMinMs = 10'000;
// A clock that shows a time before 2020 was never set, as on a machine without a hardware clock.
constexpr std::uint64_t kSetClockMinMs = 1'577'836'800'000;
constexpr Duration kOffsetPatience = std::chrono::seconds(10);
// After a longer pause, the leader may not have read the newest messages of its peers.
constexpr Duration kSamplesApartMax = std::chrono::seconds(5);

std::uint64_t wanted_offset_ms(const OffsetWatch::Sample& sample) {
  const auto ahead_of = [&](std::uint64_t ms) {
    return sample.cluster_ms - std::min(sample.cluster_ms, ms);
  };
  const bool is_confirmed = ahead_of(sample.own_ms) >= sample.offset_ms + kOffsetStepMinMs;
  const std::uint64_t rise_min_ms = is_confirmed ? kOffsetStepMinMs : kUnconfirmedStepMinMs;
  const std::uint64_t least_ms = ahead_of(sample.latest_ms);
  if (sample.latest_ms >= kSetClockMinMs && least_ms >= sample.offset_ms + rise_min_ms)
    return least_ms;
  const std::uint64_t most_ms = ahead_of(sample.agreed_ms);
  if (most_ms + kOffsetStepMinMs > sample.offset_ms) return sample.offset_ms;
  return most_ms < kOffsetStepMinMs ? 0 : most_ms;
}

}  // namespace

std::optional<std::uint64_t> OffsetWatch::add(Instant now, const Sample& sample) {
  const std::uint64_t wanted_ms = wanted_offset_ms(sample);
  if (wanted_ms == sample.offset_ms) {
    wish_.reset();
    return std::nullopt;
  }
  const bool rises = wanted_ms > sample.offset_ms;
  const bool goes_on = wish_ && wish_->rises == rises && now - wish_->seen_at <= kSamplesApartMax;
  wish_ = Wish{.rises = rises, .since = goes_on ? wish_->since : now, .seen_at = now};
  if (now - wish_->since < kOffsetPatience) return std::nullopt;
  wish_->since = now;
  return wanted_ms;
}

}  // namespace holdfast::replica
