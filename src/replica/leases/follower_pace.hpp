#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "raft/types.hpp"

namespace holdfast::replica {

// Lets a leader decide whether a follower is fast enough for a read lease. Commits wait for every
// lease holder, so a slow follower gets no lease until it has kept up for a while. Safety does not
// depend on this class.
//
// A follower is too slow if its round trips are too long on average, or if it stalls commits too
// often. The duration of each stall is added to a leaky bucket, which drains by 10 ms per second.
class FollowerPace {
 public:
  enum class Fault : std::uint8_t { kTooFar, kStalls };
  struct Loss {
    Fault fault;
    Duration probation;  // how long the follower must keep up to get a lease again
  };

  explicit FollowerPace(const raft::Config& config) : config_(config) {}

  // Records that a majority has the log on disk up to `stored`, and that the follower has received
  // the log up to `received`. To be called whenever either index may have risen.
  void note_progress(Instant now, Index stored, Index received);
  // Records a lease request, in which the follower has reported its last round-trip time.
  void note_request(Instant now, Duration round_trip);
  // Checks the follower's round-trip time against `usual_trip`, the time that a quorum needs. To be
  // called after note_request().
  void judge(Instant now, Duration usual_trip);
  void note_grant() { is_holder_ = true; }

  bool keeps_up(Instant now) const;
  std::optional<Duration> round_trip(Instant now) const;  // nullopt unless it is recent
  // Returns and clears the Loss that is recorded when a lease holder becomes too slow.
  std::optional<Loss> take_loss() { return std::exchange(loss_, {}); }

 private:
  struct Debt {
    Index index;
    Instant since;  // when a majority had this entry, which the follower still lacks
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
  Instant drained_at_;  // when the leaky bucket of stalls will be empty
  Instant asked_at_;
  Duration round_trip_{};
  Duration usual_trip_{};
  // A moving average of the time by which round_trip_ exceeds twice usual_trip_.
  std::optional<Duration> lateness_;
  bool is_holder_ = false;  // a lease was granted since the last distrust()
  Duration probation_{};
  Instant trusted_from_;
  std::optional<Loss> loss_;
};

}  // namespace holdfast::replica
