#include "raft/lease_control.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"

namespace holdfast::raft {

bool LeaseControl::is_lease_void() const {
  const Core::Leader* leader = leadership();
  return leader != nullptr && leader->lease_is_void;
}

// Starts a forced election, which skips the pre-vote. Voters normally refuse to vote during the
// leader's lease, but not in a forced election. That is safe, because the lease is this node's own.
void LeaseControl::renew_void_lease(Instant now) {
  if (!is_lease_void() || core_.fault() || core_.is_transferring() || !core_.may_campaign()) return;
  core_.trace("begins a new term, because a failed transfer has ended its lease");
  core_.become_candidate(now, /*forced=*/true);
}

void LeaseControl::promise(Instant now, Instant until) {
  CHECK(until <= lease_end() && until <= now + core_.config().election_timeout_min);
  core_.promised_until_ = std::max(core_.promised_until_, until);
}

void LeaseControl::limit_commits(std::optional<Index> last) {
  const Core::Leader* leader = leadership();
  if (leader == nullptr || core_.fault()) return;
  if (std::exchange(core_.commit_limit_, last) == last) return;
  core_.maybe_advance_commit();
  if (leader->transfer) core_.maybe_finish_transfer(leader->transfer->target);
}

void LeaseControl::note_receipt(NodeId peer, Index received) {
  Core::Leader* leader = leadership();
  if (leader == nullptr) return;
  if (const auto found = leader->peers.find(peer); found != leader->peers.end())
    found->second.note_receipt(received);
}

}  // namespace holdfast::raft
