#include "raft/hints.hpp"

#include <algorithm>

namespace holdfast::raft {

void Hints::peer_is_sending(Instant now, NodeId peer) {
  auto* follower = std::get_if<Core::Follower>(&core_.role_);
  if (core_.fault() || !peer || follower == nullptr || follower->leader != peer) return;
  follower->leader_heard = now;
  core_.election_deadline_ =
      std::max(core_.election_deadline_, now + core_.config().election_timeout_min);
}

void Hints::follower_is_alive(Instant now, NodeId peer) {
  auto* leader = std::get_if<Core::Leader>(&core_.role_);
  if (leader != nullptr && leader->peers.contains(peer)) leader->peers.at(peer).is_alive(now);
}

void Hints::excuse_delay(Instant now) {
  auto* leader = std::get_if<Core::Leader>(&core_.role_);
  if (leader == nullptr) return;
  leader->committed_at = now;
  leader->disk_transfer_at =
      std::max(leader->disk_transfer_at, now + core_.config().disk_stall_max);
}

}  // namespace holdfast::raft
