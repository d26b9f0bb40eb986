#include "replica/leases/follower_pace.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::replica {

namespace {

constexpr Duration kProbationMin = std::chrono::seconds(5);
constexpr Duration kProbationMax = std::chrono::minutes(1);
// Recorded stall time is forgotten at a rate of 1 ms per 100 ms.
constexpr int kDrainDivisor = 100;

}  // namespace

void FollowerPace::note_progress(Instant now, Index stored, Index received) {
  received_ = std::max(received_, received);
  if (debt_) {
    if (is_stalled(now)) distrust(now, Fault::kStalls);
    if (received_ >= debt_->index) {
      // Record the stall only if the follower has ever held a lease. A follower that never had one
      // has delayed no commit, and may just have been catching up.
      const bool has_held = is_holder_ || probation_ > Duration();
      if (has_held && open_stall(now) > Duration())
        drained_at_ = now + std::min(stalls(now), stall_max()) * kDrainDivisor;
      debt_.reset();
    }
  }
  if (!debt_ && received_ < stored) debt_ = Debt{stored, now};
}

// Returns the length of the current stall, or zero if there is none. The follower's delay is how
// long it has lacked an entry that a majority has, minus the quorum's usual round trip. A delay
// counts as a stall if it exceeds lateness_max().
Duration FollowerPace::open_stall(Instant now) const {
  const Duration late = debt_ ? now - debt_->since - usual_trip_ : Duration();
  return late > lateness_max() ? late : Duration();
}

// Returns the past stall time that is not forgotten yet, plus the current stall.
Duration FollowerPace::stalls(Instant now) const {
  return std::max(drained_at_ - now, Duration()) / kDrainDivisor + open_stall(now);
}

bool FollowerPace::is_stalled(Instant now) const {
  return stalls(now) > stall_max() || (debt_ && now - debt_->since > stall_max());
}

// Records a lease request. If the follower has no lease, a long gap since its previous request
// counts as a stall. A lease holder is not blamed for such a gap, which a busy leader may have
// caused. Its stalls show in the commits that it delays.
void FollowerPace::note_request(Instant now, Duration round_trip) {
  const Duration silence = now - std::exchange(asked_at_, now);
  if (!is_holder_ && silence > config_.heartbeat_interval + stall_max())
    distrust(now, Fault::kStalls);
  round_trip_ = round_trip;
}

// Denies the follower a lease if its round trips are too slow. A round trip may take twice as long
// as the quorum's (`usual_trip`), and any time beyond that is lateness. The average lateness must
// not exceed lateness_max(). Each sample is capped, so that one outlier does not cost the lease.
void FollowerPace::judge(Instant now, Duration usual_trip) {
  if (round_trip_ <= Duration()) return;
  usual_trip_ = usual_trip;
  const Duration late = std::clamp(round_trip_ - 2 * usual_trip, Duration(), 3 * lateness_max());
  lateness_ = (3 * lateness_.value_or(late) + late) / 4;
  if (*lateness_ > lateness_max()) distrust(now, Fault::kTooFar);
}

bool FollowerPace::keeps_up(Instant now) const {
  return lateness_ && *lateness_ <= lateness_max() && !is_stalled(now) && now >= trusted_from_;
}

std::optional<Duration> FollowerPace::round_trip(Instant now) const {
  const bool is_recent = now - asked_at_ < config_.election_timeout_min;
  return is_recent && round_trip_ > Duration() ? std::optional(round_trip_) : std::nullopt;
}

// Denies the follower a lease for a probation period, which doubles if the follower is too slow
// again soon after its last probation.
void FollowerPace::distrust(Instant now, Fault fault) {
  if (std::exchange(is_holder_, false)) {
    const bool is_repeated = now - trusted_from_ < kProbationMax;
    probation_ =
        std::clamp(is_repeated ? 2 * probation_ : Duration(), kProbationMin, kProbationMax);
    loss_ = Loss{fault, probation_};
  }
  trusted_from_ = now + probation_;
}

}  // namespace holdfast::replica
