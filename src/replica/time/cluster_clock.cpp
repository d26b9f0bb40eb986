#include "replica/time/cluster_clock.hpp"

#include <algorithm>
#include <cstdlib>

namespace holdfast::replica {

namespace {

// Clocks that are synchronized by NTP differ by far less than these limits.
constexpr std::uint64_t kLeapMaxMs = 1000;  // how far the wall clocks may move a new leader's time
constexpr std::int64_t kWrongMs = 5000;  // the operator is warned of a difference of this or more
constexpr Duration kReadingPeriod = std::chrono::seconds(10);  // see ReportedClock

// A correction is at most the time that has passed, divided by one of these numbers. The second one
// gives 500 parts per million, which is more than a quartz clock drifts.
constexpr int kFastCorrection = 10;
constexpr int kDriftCorrection = 2000;

// How far `ms` is after `other_ms`; zero if it is not.
Duration excess(std::uint64_t ms, std::uint64_t other_ms) {
  constexpr std::uint64_t kMostMs = 1ULL << 40;  // avoids an overflow
  return std::chrono::milliseconds(std::min(ms - std::min(ms, other_ms), kMostMs));
}

}  // namespace

std::uint64_t ClockReading::ms_at(Instant now) const {
  const auto since = std::chrono::duration_cast<std::chrono::milliseconds>(now - at);
  return ms + static_cast<std::uint64_t>(std::max<std::int64_t>(since.count(), 0));
}

void ReportedClock::set(Instant now, std::uint64_t ms) {
  period_began_ = now;
  best_ = best_before_ = {ms, now};
}

void ReportedClock::reported(Instant now, std::uint64_t ms) {
  if (!period_began_ || now - best_.at >= 3 * kReadingPeriod) return set(now, ms);
  if (now - *period_began_ >= kReadingPeriod) {
    period_began_ = now;
    best_before_ = std::exchange(best_, {ms, now});
  } else if (ms >= best_.ms_at(now)) {
    best_ = {ms, now};
  }
}

std::uint64_t ReportedClock::ms_at(Instant now) const {
  return period_began_ ? std::max(best_.ms_at(now), best_before_.ms_at(now)) : 0;
}

bool ReportedClock::is_recent(Instant now) const {
  return period_began_ && now - *period_began_ < 2 * kReadingPeriod;
}

void WallClocks::set(NodeId node, Instant now, std::uint64_t unix_ms) {
  readings_[node].set(now, unix_ms);
}

void WallClocks::reported(NodeId node, Instant now, std::uint64_t unix_ms) {
  readings_[node].reported(now, unix_ms);
}

std::uint64_t WallClocks::of(NodeId node, Instant now) const {
  const auto found = readings_.find(node);
  return found == readings_.end() ? 0 : found->second.ms_at(now);
}

std::uint64_t WallClocks::agreed_ms(Instant now, const raft::Membership& members) const {
  return members.reached_by_quorum([&](NodeId node) { return of(node, now); });
}

std::uint64_t WallClocks::latest_ms(Instant now, const raft::Membership& members) const {
  const std::uint64_t left_ms = members.reached_by_quorum([&](NodeId node) -> std::uint64_t {
    const auto found = readings_.find(node);
    const bool is_known = found != readings_.end() && found->second.is_recent(now);
    return is_known ? UINT64_MAX - found->second.ms_at(now) : 0;
  });
  return left_ms == 0 ? 0 : UINT64_MAX - left_ms;
}

std::optional<std::string> ClusterClock::set_unix_time(Instant now, std::uint64_t own_ms,
                                                       std::uint64_t agreed_ms) {
  if (!started_) started_ = now;
  // While a new offset is pending, the cluster time keeps its pace, so that no TTL changes.
  if (leads_ && agreed_ms != 0 && !offset_watch_.is_waiting())
    correct(now, own_ms + offset_ms_, agreed_ms + offset_ms_);
  own_ = {own_ms, now};
  agreed_ms_ = agreed_ms;
  const std::int64_t ahead = wall_ahead_ms(now);
  const bool is_wrong = std::abs(ahead) >= (is_wrong_ ? kWrongMs / 2 : kWrongMs);
  if (is_wrong == std::exchange(is_wrong_, is_wrong)) return std::nullopt;
  if (!is_wrong) return "this node's wall clock agrees with the cluster time again";
  return "this node's wall clock is " + std::to_string(std::abs(ahead) / 1000) +
         (ahead < 0 ? " s behind the" : " s ahead of the") +
         " cluster time, by which keys expire. Check NTP on all nodes";
}

// The agreed time seems to be behind for as long as all messages of the peers are late. This node's
// own clock is never late. So unless that is behind as well, only a drift is corrected. An own
// clock that is far ahead says nothing, because it is wrong itself.
void ClusterClock::correct(Instant now, std::uint64_t own_ms, std::uint64_t agreed_ms) {
  const std::uint64_t ms = time_.ms_at(now);
  const Duration passed = std::max(now - std::max(time_.at, own_.at), Duration());
  const Duration behind = excess(agreed_ms, ms);
  const Duration perhaps_ahead = excess(ms, agreed_ms);
  const bool is_own_wrong = own_ms >= ms + kWrongMs;
  const Duration ahead = is_own_wrong ? perhaps_ahead : excess(ms, std::max(agreed_ms, own_ms));
  time_.at -= std::min(behind, passed / kFastCorrection);
  time_.at += std::max(std::min(ahead, passed / kFastCorrection),
                       std::min(perhaps_ahead, passed / kDriftCorrection));
}

std::uint64_t ClusterClock::applied(Instant now, std::uint64_t ms, bool is_live) {
  if (is_live && !is_live_ && started_) {
    // This entry has a request of this process. However late it is applied, it got its time after
    // the process had started. That may be long ago, so the wall clocks limit the result.
    const std::uint64_t wall_ms = ClockReading{std::max(own_.ms, agreed_ms_), own_.at}.ms_at(now);
    ceiling_ = {std::min(ClockReading{ms, *started_}.ms_at(now), wall_ms + offset_ms_), now};
  }
  is_live_ = is_live;
  if (ms == applied_.ms) return 0;
  const std::uint64_t expected = applied_.ms_at(now);
  const bool leaps = applied_.ms != 0 && ms > expected;
  applied_ = {ms, now};
  if (ms >= latest_.ms_at(now)) latest_ = applied_;
  return leaps ? ms - expected : 0;
}

void ClusterClock::lead(Instant now, std::uint64_t applied_ms, std::uint64_t agreed_ms) {
  std::uint64_t start = agreed_ms;
  awaits_offset_ = !is_live_;
  if (is_live_) {
    start += offset_ms_;
    const std::uint64_t known = applied_.ms_at(now);
    // An entry may have been applied late, for example after a network partition or a restart. Its
    // time then lies in the past, so the wall clocks may be ahead of what the entry suggests.
    const std::uint64_t ceiling = ceiling_.ms == 0 ? 0 : ceiling_.ms_at(now);
    const std::uint64_t most = std::max({known, latest_.ms_at(now), ceiling});
    // If both the log and this node's clock are later than the agreed time, the clocks of the peers
    // were read late.
    if (own_.ms != 0) start = std::max(start, std::min(known, own_.ms_at(now) + offset_ms_));
    start = std::clamp(start, known - std::min(known, kLeapMaxMs), most + kLeapMaxMs);
    // A time from an earlier leadership of this node may come from wrong wall clocks. It does not
    // count, because the entries that carried it were perhaps never committed.
    read_ = 0;
  }
  time_ = {std::max({applied_ms, start, read_}), now};
  leaderless_ms_ = time_.ms - applied_ms;
  leads_ = true;
}

// A leader that was only just started has begun without an offset, because the rest of its log
// might have changed that. The time that has passed since the last entry has two explanations:
//  1. The offset still holds. This is the usual case, and the cluster time moves on by the offset.
//  2. The clocks have jumped ahead by the offset. Either the machines have booted with the same
//     wrong time again, or the clocks were behind and have been corrected. This is assumed if they
//     show a time shortly after that of the last entry. The offset then ends, so that no key
//     expires early.
std::optional<std::uint64_t> ClusterClock::resume(Instant now, std::uint64_t applied_ms,
                                                  std::uint64_t agreed_ms) {
  constexpr std::uint64_t kRestartMaxMs = 600'000;
  if (!std::exchange(awaits_offset_, false) || offset_ms_ == 0) return std::nullopt;
  const bool have_jumped = agreed_ms + kLeapMaxMs >= applied_ms &&
                           agreed_ms < applied_ms + std::min(offset_ms_, kRestartMaxMs);
  if (have_jumped) return 0;
  const std::uint64_t before_ms = read(now, applied_ms);
  time_ = {std::max(before_ms, agreed_ms + offset_ms_), now};
  leaderless_ms_ += time_.ms - before_ms;
  return offset_ms_;
}

std::optional<std::uint64_t> ClusterClock::watch_offset(Instant now, std::uint64_t latest_ms) {
  if (!leads_ || awaits_offset_ || agreed_ms_ == 0) return std::nullopt;
  return offset_watch_.add(now, {.cluster_ms = time_.ms_at(now),
                                 .offset_ms = offset_ms_,
                                 .own_ms = own_.ms_at(now),
                                 .agreed_ms = ClockReading{agreed_ms_, own_.at}.ms_at(now),
                                 .latest_ms = latest_ms});
}

std::uint64_t ClusterClock::read_unix_ms(Instant now, std::uint64_t applied_ms) {
  const std::uint64_t ms = read(now, applied_ms);
  if (awaits_offset_ && offset_ms_ != 0 && agreed_ms_ != 0)
    return ClockReading{agreed_ms_, own_.at}.ms_at(now);
  return ms - std::min(ms, offset_ms_);
}

void ClusterClock::follow() {
  leads_ = awaits_offset_ = false;
  offset_watch_ = {};
}

std::uint64_t ClusterClock::estimate(Instant now) const {
  if (leads_) return time_.ms_at(now);
  return applied_.ms == 0 ? 0 : std::max(applied_.ms_at(now), of_leader_.ms_at(now));
}

std::int64_t ClusterClock::wall_ahead_ms(Instant now) const {
  if (own_.ms == 0 || !is_live_) return 0;
  return static_cast<std::int64_t>(own_.ms_at(now) + offset_ms_ - estimate(now));
}

// `applied_ms` matters because a new leader may still apply entries of earlier leaders, and after a
// restart the whole log: their times can be later than the one with which it began.
std::uint64_t ClusterClock::read(Instant now, std::uint64_t applied_ms) {
  if (applied_ms > std::max(read_, time_.ms_at(now))) time_ = {applied_ms, now};
  // The last correction may have set the time back a little. It then stands still for that long.
  return read_ = std::max(read_, time_.ms_at(now));
}

}  // namespace holdfast::replica
