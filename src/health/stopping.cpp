#include "health/stopping.hpp"

#include <algorithm>

#include "health/checks.hpp"

namespace holdfast::health {

namespace {

// Whether this shard must keep its quorum even if all its nodes are told to stop. A shard must do
// so while it owns slots and shard 1, the home shard, is up. The home shard itself is exempt. So
// when a whole store is stopped, the home shard goes down first, and then the others can follow.
bool is_needed_by_store(const Facts& own) {
  const auto shard = std::ranges::find(own.shards, own.shard, &ShardFacts::shard);
  return own.shard > 1 && shard != own.shards.end() && shard->slots > 0 &&
         own.shards.front().is_up && own.obstacles.shard_refusal.empty();
}

// Whether `other` goes first if both it and this node (the observer) are waiting to stop.
//
// In shard 1, the home shard, the highest id stops first. In other shards the lowest id stops
// first. Otherwise a recreated Kubernetes StatefulSet could not replace the stopped pod, because it
// starts no pod while an old pod with a lower number exists.
bool stops_earlier(const View& view, NodeId other) {
  return view.own().shard > 1 ? other < view.observer : other > view.observer;
}

}  // namespace

std::vector<NodeId> awaited_before_stop(const View& view) {
  const auto wants_to_run = [](const Member& member) {
    const Facts* facts = member.current();
    return member.is_up && (facts == nullptr || !(facts->is_stopping || facts->waits_to_stop));
  };
  if (!view.find(view.observer)->is_voter() || !has_majority(view) ||
      std::ranges::count_if(view.members, &Member::is_voter) < 3 ||
      (std::ranges::none_of(view.members, wants_to_run) && !is_needed_by_store(view.own()))) {
    return {};
  }
  // Wait for a member with a full disk only while the cluster still accepts writes. If full disks
  // already block all writes, this very restart may be needed to enlarge the disks.
  const bool accepts_writes = beyond_majority(view, [](const Member& member) {
                                return !(member.facts && member.facts->disk.is_full);
                              }) >= 0;
  const auto remains = [&](const Member& member) {
    if (member.id == view.observer || !member.is_up) return false;
    const Facts* facts = member.current();
    if (facts == nullptr) return false;  // the member has only just connected
    if (facts->is_stopping || (facts->waits_to_stop && stops_earlier(view, member.id)))
      return false;
    // Wait for a member that rebuilds its indexes, unless this node can't serve searches either.
    if (facts->indexes.is_rebuilding && !view.own().indexes.is_rebuilding) return false;
    return facts->raft.is_caught_up && !(accepts_writes && facts->disk.is_full);
  };
  if (beyond_majority(view, remains) >= 0) return {};
  std::vector<NodeId> awaited;
  for (const Member& member : view.members) {
    if (member.id != view.observer && member.is_voter() && !remains(member))
      awaited.push_back(member.id);
  }
  return awaited;
}

}  // namespace holdfast::health
