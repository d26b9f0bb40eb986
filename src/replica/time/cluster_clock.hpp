#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/time.hpp"
#include "raft/membership.hpp"
#include "replica/time/offset_watch.hpp"

namespace holdfast::replica {

// A clock that showed `ms` at the instant `at`.
struct ClockReading {
  std::uint64_t ms = 0;
  Instant at;

  // What the clock shows at `now`, if it has advanced like this node's monotonic clock since.
  std::uint64_t ms_at(Instant now) const;
};

// The clock of another node. A message with its time may have waited for seconds, for example while
// one of the two nodes executed a script, and then the clock seems to be behind. So the message
// that suggests the latest time counts, among those of the last ten to twenty seconds.
class ReportedClock {
 public:
  void set(Instant now, std::uint64_t ms);  // forgets all earlier messages
  void reported(Instant now, std::uint64_t ms);
  std::uint64_t ms_at(Instant now) const;  // zero if nothing was reported
  // False if the node has been silent for so long that its clock may have been set since.
  bool is_recent(Instant now) const;

 private:
  std::optional<Instant> period_began_;
  ClockReading best_;         // of this period
  ClockReading best_before_;  // of the period before
};

// The wall clocks of this node and of its peers, in milliseconds of Unix time.
class WallClocks {
 public:
  // The clock of `node` shows `unix_ms` now.
  void set(NodeId node, Instant now, std::uint64_t unix_ms);
  // A message with the clock of `node` is read now.
  void reported(NodeId node, Instant now, std::uint64_t unix_ms);
  // What the clock of `node` shows now; zero if that is not known.
  std::uint64_t of(NodeId node, Instant now) const;
  // The latest time that the clocks of a majority of the voters have reached; zero if it is not
  // known. Unless a majority of the clocks is ahead, a right clock has reached this time too. So a
  // few wrong clocks never expire a key early. A clock that is not known counts as far behind.
  //
  // A leader always knows enough clocks, because each voter that elected it has sent it a hello.
  std::uint64_t agreed_ms(Instant now, const raft::Membership& members) const;
  // The earliest time that the clocks of a majority of the voters have not passed; zero if it is
  // not known. Unless a majority of the clocks is behind, a right clock has not passed this time
  // either. A clock that is not known, or whose node is silent, counts as far ahead.
  std::uint64_t latest_ms(Instant now, const raft::Membership& members) const;

 private:
  std::map<NodeId, ReportedClock> readings_;
};

// The cluster time: the milliseconds that the leader writes into each log entry. Keys and sessions
// expire by it, on all nodes alike. It never goes back. It is Unix time plus an offset, which is
// zero unless the wall clocks were once ahead; see OffsetWatch. This class adds the offset to all
// wall clock times.
//
//  - While one node leads, the cluster time follows that node's monotonic clock. It is corrected
//    towards the agreed wall clock time (see WallClocks) by at most a tenth of the time that
//    passes, so that a jump of that time expires nothing.
//  - A new leader that applied entries as a follower starts from the agreed wall clock time, but
//    within one second of the range of times that these entries and its monotonic clock allow.
//  - A new leader that was only just started can't know how long the cluster had no leader. It
//    starts from the agreed wall clock time if that is ahead of the log; see resume().
//  - If no wall clock is known, the time starts from zero.
//
// A cluster time that falls behind must catch up later, and then keys expire early. So entries and
// the clocks of peers, which may both arrive late, never count as proof that it is early.
class ClusterClock {
 public:
  // `own_ms` is this node's own wall clock, and `agreed_ms` the time on which the wall clocks
  // agree, or zero. The cluster time follows the latter. To be called about once a second. Returns
  // a message for the operator when this node's clock has become wrong, or is right again.
  std::optional<std::string> set_unix_time(Instant now, std::uint64_t own_ms,
                                           std::uint64_t agreed_ms);
  // An entry with the cluster time `ms` was applied. `is_live` is false while entries from before
  // this node's start are replayed. Returns by how many milliseconds the cluster time advanced
  // further than this node's monotonic clock.
  std::uint64_t applied(Instant now, std::uint64_t ms, bool is_live);
  // The leader has reported this cluster time. A follower that catches up applies old entries, and
  // by their times alone its wall clock would seem to be ahead. Only estimate() uses this.
  void reported(Instant now, std::uint64_t ms) { of_leader_.reported(now, ms); }
  // This node became the leader. `applied_ms` is the time of the last entry that it applied, and
  // `agreed_ms` the time on which the wall clocks agree, or zero.
  void lead(Instant now, std::uint64_t applied_ms, std::uint64_t agreed_ms);
  // The state machine has this offset now.
  void set_offset(std::uint64_t ms) { offset_ms_ = ms; }
  // This leader has applied all entries of earlier terms, so it knows the offset. `applied_ms` is
  // the time of the last one. Returns an offset that must be proposed at once, if any.
  std::optional<std::uint64_t> resume(Instant now, std::uint64_t applied_ms,
                                      std::uint64_t agreed_ms);
  // Leader only: returns an offset that must be proposed, if any. `latest_ms` is that of
  // WallClocks. To be called at least once a second, if the rules allow an offset.
  std::optional<std::uint64_t> watch_offset(Instant now, std::uint64_t latest_ms);
  // Leader only: like read(), but as Unix time.
  std::uint64_t read_unix_ms(Instant now, std::uint64_t applied_ms);
  // For the header of a new leader's first entry: the milliseconds between the last applied entry
  // and lead(), in which perhaps no node was the leader. Later calls return zero.
  std::uint64_t take_leaderless_ms() { return std::exchange(leaderless_ms_, 0); }
  // Leader only: the present time, for the next entry and for reads. Never less than before.
  std::uint64_t read(Instant now, std::uint64_t applied_ms);
  // This node is not the leader, or not any more.
  void follow();
  // An estimate of the present time, for status output only. Any node can make it. Zero if no
  // applied entry had a time.
  std::uint64_t estimate(Instant now) const;
  // How far this node's wall clock is ahead of the time that clients see; zero if not known.
  std::int64_t wall_ahead_ms(Instant now) const;

 private:
  void correct(Instant now, std::uint64_t own_ms, std::uint64_t agreed_ms);

  std::optional<Instant> started_;  // the first call of set_unix_time()
  ClockReading ceiling_;            // the cluster time is not later than this; see applied()
  std::uint64_t agreed_ms_ = 0;     // at the instant own_.at
  ClockReading time_;               // leader: the cluster time
  std::uint64_t read_ = 0;          // the last result of read()
  ClockReading own_;                // this node's wall clock; zero if it has none
  ClockReading applied_;            // the time of the last entry, and when it was applied
  ClockReading latest_;             // the same for the entry that suggests the latest time now
  ReportedClock of_leader_;
  OffsetWatch offset_watch_;
  std::uint64_t offset_ms_ = 0;
  bool awaits_offset_ = false;       // see resume()
  std::uint64_t leaderless_ms_ = 0;  // see take_leaderless_ms()
  bool is_live_ = false;             // see applied()
  bool leads_ = false;
  bool is_wrong_ = false;  // the operator was told that the wall clock is wrong
};

}  // namespace holdfast::replica
