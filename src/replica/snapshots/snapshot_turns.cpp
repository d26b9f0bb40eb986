#include "replica/snapshots/snapshot_turns.hpp"

#include <algorithm>
#include <utility>

#include "base/patience.hpp"

namespace holdfast::replica {

namespace {

// A node waits at least this long between joining the snapshot queue and starting its snapshot. So
// two nodes that join simultaneously hear of each other before either starts, unless a round trip
// takes even longer.
constexpr Duration kPlaceSettles = wire::kReportInterval;
constexpr Duration kPlaceLasts = 8 * wire::kReportInterval;

}  // namespace

bool SnapshotTurns::ask(Instant now, Index applied, const raft::Membership& membership) {
  const auto voters = std::ranges::count_if(membership.members, &raft::Member::votes);
  // Voters queue for snapshots, so that the disks of a quorum stay free for the log. This is
  // pointless with fewer than three voters, where a quorum needs them all, and for a learner.
  //
  // In those two cases, the snapshot waits only while a member is joining, to let that member catch
  // up sooner.
  const bool has_turns = voters >= 3 && membership.is_voter(self_);
  if (!has_turns && std::ranges::none_of(membership.members, &raft::Member::joins)) return true;
  if (!is_waiting()) {
    place_ = applied.value();
    asked_at_ = now;
  }
  const auto before = std::ranges::count_if(peers_, [&](const auto& known) {
    const auto& [node, peer] = known;
    return now < peer.until && membership.is_voter(node) &&
           std::pair(peer.place, node) < std::pair(place_, self_);
  });
  return has_turns && now - asked_at_ >= kPlaceSettles && before < (voters - 1) / 2;
}

void SnapshotTurns::receive(Instant now, NodeId peer, const wire::Report& report) {
  if (report.snapshot_place) peers_[peer] = {*report.snapshot_place, now + stretched(kPlaceLasts)};
}

void SnapshotTurns::add_to(wire::Report& report, bool is_complete) {
  const bool is_news = std::exchange(reported_, place_) != place_;
  if (is_news || (is_complete && place_ != kNone)) report.snapshot_place = place_;
}

}  // namespace holdfast::replica
