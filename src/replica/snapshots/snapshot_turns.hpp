#pragma once

#include <cstdint>
#include <map>

#include "base/time.hpp"
#include "raft/membership.hpp"
#include "wire/messages.hpp"

namespace holdfast::replica {

// Lets the voters make their snapshots one after another, so that a majority has its disks free for
// the log. Their logs grow alike, so they would otherwise all begin at the same entry.
//
// Each node reports its place in a queue: the index at which its snapshot became due, or kMaking.
// Ties go to the lower id. A node first gives the others time to report their places. It then
// begins once it is among the first (voters - 1) / 2 in the queue: one of three voters, or two of
// five.
//
// No guarantee depends on the order. A node that is down has no place, and SnapshotMaker limits
// the wait for a slow one.
class SnapshotTurns {
 public:
  static constexpr std::uint64_t kMaking = 0;
  static constexpr std::uint64_t kNone = UINT64_MAX;

  explicit SnapshotTurns(NodeId self) : self_(self) {}

  // Returns whether this node may begin its snapshot now. The first call joins the queue, which is
  // sorted by each node's `applied`. While waiting, call this at least every wire::kReportInterval.
  bool ask(Instant now, Index applied, const raft::Membership& membership);
  // Stops waiting in the queue. `is_making` says whether this node is now writing a snapshot.
  void leave(bool is_making) { place_ = is_making ? kMaking : kNone; }
  bool is_waiting() const { return place_ != kNone && place_ != kMaking; }

  void receive(Instant now, NodeId peer, const wire::Report& report);
  // Adds this node's place to the report if the place has changed. With `is_complete`, an unchanged
  // place is repeated too, so that it does not expire at the peers.
  void add_to(wire::Report& report, bool is_complete);

 private:
  struct PeerPlace {
    std::uint64_t place = kNone;
    Instant until;  // when the peer drops out of the queue, unless it reports again
  };

  NodeId self_;
  std::uint64_t place_ = kNone;
  std::uint64_t reported_ = kNone;
  Instant asked_at_;
  std::map<NodeId, PeerPlace> peers_;
};

}  // namespace holdfast::replica
