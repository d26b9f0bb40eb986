#include "health/stopping.hpp"

#include <algorithm>

#include "health/checks.hpp"

namespace holdfast::health {

std::vector<NodeId> awaited_before_stop(const View& view) {
  const auto wants_to_run = [](const Member& member) {
    const Facts* facts = member.current();
    return member.is_up && (facts == nullptr || !(facts->is_stopping || facts->waits_to_stop));
  };
  if (!view.find(view.observer)->is_voter() || !serves(view) ||
      std::ranges::count_if(view.members, &Member::is_voter) < 3 ||
      std::ranges::none_of(view.members, wants_to_run)) {
    return {};
  }
  // If writes are refused for full disks already, a restart may be what enlarges them.
  const bool accepts_writes = beyond_majority(view, [](const Member& member) {
                                return !(member.facts && member.facts->disk.is_full);
                              }) >= 0;
  const auto remains = [&](const Member& member) {
    if (member.id == view.observer || !member.is_up) return false;
    const Facts* facts = member.current();
    if (facts == nullptr) return false;  // it has only just connected
    if (facts->is_stopping || (facts->waits_to_stop && member.id > view.observer)) return false;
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
