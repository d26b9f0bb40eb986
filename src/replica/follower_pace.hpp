#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "raft/types.hpp"

namespace holdfast::replica {

// A leader's judgement of whether a follower is fast enough for a lease. Commits wait for each
// holder, so one that has been slow gets no lease until it has kept up for a while. Safety does not
// depend on this class.
//
// A follower is too slow if its round trips are too long on average, or if it stalls commits too
// often. The stalls fill a leaky bucket, which drains by a hundredth of the time that passes.
class FollowerPace {
 public:
  enum class Fault : std::uint8_t { kTooFar, kStalls };
  struct Loss {
    Fault fault;
    Duration probation;  // the follower must keep up for this long
  };

  explicit FollowerPace(const raft::Config& config) : config_(config) {}

  // To be called whenever one of the indexes may have risen. A majority has the log up to `stored`
  // on disk, and the follower has it up to `received`.
  void note_progress(Instant now, Index stored, Index received);
  // The follower has asked for a lease, and has told its last round trip to the leader.
  void note_request(Instant now, Duration round_trip);
  // To be called after note_request(), with the round trip that a quorum needs.
  void judge(Instant now, Duration usual_trip);
  void note_grant() { is_holder_ = true; }

  bool keeps_up(Instant now) const;
  std::optional<Duration> round_trip(Instant now) const;  // nullopt unless it is recent
  // Returns a value once for each time that a holder has become too slow.
  std::optional<Loss> take_loss() { return std::exchange(loss_, {}); }

 private:
  struct Debt {
    Index index;
    Instant since;  // a majority has had this entry since then, and the follower has not
  };

  Duration lateness_max() const { return config_.heartbeat_interval / 4; }
  Duration stall_max() const { return config_.election_timeout_min / 3; }
  Duration open_stall(Instant now) const;
  Duration stalls(Instant now) const;
  bool is_stalled(Instant now) const;
  void distrust(Instant now, Fault fault);

  const raft::Config& config_;
  Index received_;
  std::optional<Debt> debt_;
  Instant drained_at_;  // the bucket of stalls is empty from then on
  Instant asked_at_;
  Duration round_trip_{};
  Duration usual_trip_{};
  std::optional<Duration> lateness_;  // a moving average
  bool is_holder_ = false;            // it has got a lease since it was last distrusted
  Duration probation_{};
  Instant trusted_from_;
  std::optional<Loss> loss_;
};

}  // namespace holdfast::replica
