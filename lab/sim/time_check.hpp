#pragma once

#include <set>

#include "sim/program.hpp"

namespace holdfast::sim {

// Checks that wrong wall clocks never expire a key early: no log entry has a cluster time that is
// ahead of the true time by more than the right clocks allow.
//
// Every cluster time goes back to a wall clock that was right. Since then, it has advanced with the
// monotonic clock of one node after another. So it is ahead by at most the sum of these:
//
//  - what right wall clocks differ from the true time (kWallClockErrorMax),
//  - what the fastest monotonic clock has gained since the run began,
//  - all jumps of monotonic clocks.
//
// This holds as long as no majority of voters has had wrong wall clocks. After that, nothing is
// checked any more. A clock that was corrected still counts as wrong, because other nodes may not
// have heard of the correction.
//
// As long as all clocks are right, it also checks that the cluster time never gains on the true
// time. A key whose time to live began before such a gain would expire early.
class TimeCheck {
 public:
  // The monotonic clocks run faster than true time by at most `skew_ppm_max`.
  explicit TimeCheck(std::int64_t skew_ppm_max) : skew_ppm_max_(skew_ppm_max) {}

  // A monotonic clock has jumped ahead.
  void clock_jumped(Duration ahead) { jumps_ += ahead; }
  void wall_clock_is_wrong(NodeId node) { wrong_.insert(node); }
  // Whether a majority of the voters has wrong wall clocks, or would if that of `node` was wrong.
  bool has_wrong_majority(const raft::Membership& membership, NodeId node = {}) const;
  // From now on, a majority of the wall clocks may be wrong; see check_clock_jumps().
  void end() { is_over_ = true; }
  bool is_over() const { return is_over_; }

  // A node with this membership gives the batches to its disk at the true time `now`. Throws
  // Monitor::Violation if the time in an entry is too far ahead.
  void written(Instant now, const raft::Membership& membership,
               const std::vector<raft::Persist>& batches);
  // The leader of `term` gives the batches to its disk at the true time `now`. Throws
  // Monitor::Violation if the cluster time has gained since an earlier entry.
  void proposed(Instant now, Term term, const std::vector<raft::Persist>& batches);

 private:
  std::int64_t skew_ppm_max_;
  Duration jumps_{};
  Duration lag_max_{};      // the most that the time in an entry was behind the true time
  std::set<NodeId> wrong_;  // nodes whose wall clock is wrong, or was wrong earlier
  bool is_over_ = false;
};

}  // namespace holdfast::sim
