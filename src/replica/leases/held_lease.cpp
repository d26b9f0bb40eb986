#include "replica/leases/held_lease.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"

namespace holdfast::replica {

void HeldLease::notice_term() {
  if (tenure_.term != core_.term()) tenure_ = {.term = core_.term()};
}

void HeldLease::receive(Instant now, NodeId from, const wire::LeaseGrant& grant) {
  notice_term();
  const Instant asked_at(grant.asked_at);
  const bool is_own = grant.process == process_;
  if (grant.term != core_.term() || from != core_.leader() || !is_own || asked_at > now) return;
  if (grant.asked_at > Duration()) {
    if (asked_at <= tenure_.answered) return;
    tenure_.answered = asked_at;
    tenure_.round_trip = std::max(now - asked_at, Duration(1));
  }
  if (grant.lasts <= Duration()) return give_back(now);
  if (asked_at <= tenure_.returned_at) return;
  tenure_.grant = grant;
  tenure_.granted_at = now;
}

// Gives up the lease. Grants that are still in flight will be ignored when they arrive.
void HeldLease::give_back(Instant now) {
  tenure_.owes_return |= tenure_.grant.lasts > Duration();
  tenure_.grant.lasts = {};
  tenure_.returned_at = now;
}

void HeldLease::step(Instant now) {
  const bool has_heartbeat = std::exchange(has_heartbeat_, false);
  if (!is_on_ && tenure_.asked_at <= tenure_.returned_at && !tenure_.owes_return) return;
  notice_term();
  if (core_.is_leader() || !core_.leader()) return;
  const raft::Member* self = core_.membership().find(core_.id());
  const bool wants_lease = is_on_ && self != nullptr && self->votes;
  if (!wants_lease && tenure_.asked_at > tenure_.returned_at) {
    give_back(now);
    tenure_.owes_return = true;
  }
  const bool asks = wants_lease && has_heartbeat &&
                    now - tenure_.asked_at >= core_.config().heartbeat_interval / 2;
  const bool owes_receipt = wants_lease && core_.verified_index() > tenure_.receipt;
  if (!std::exchange(tenure_.owes_return, false) && !asks && !owes_receipt) return;
  if (asks) tenure_.asked_at = now;
  tenure_.receipt = core_.verified_index();
  outbox_.push_back(
      {core_.leader(), wire::LeaseRequest{.term = core_.term(),
                                          .process = process_,
                                          .received = tenure_.receipt,
                                          .asked_at = asks ? now.time_since_epoch() : Duration(),
                                          .returned_at = tenure_.returned_at.time_since_epoch(),
                                          .round_trip = tenure_.round_trip}});
}

// Returns when the lease expires. The lease relies on the voters' promise not to elect another
// leader meanwhile. New voters may not have made that promise, so a membership change after the
// grant voids the lease.
Instant HeldLease::end() const {
  const wire::LeaseGrant& grant = tenure_.grant;
  const bool has_entries = core_.verified_index() >= grant.index;
  const bool has_same_members = core_.membership_index() <= grant.index;
  if (grant.term != core_.term() || !has_entries || !has_same_members || core_.fault()) return {};
  if (grant.lasts <= Duration()) return {};
  return Instant(grant.asked_at) + grant.lasts;
}

std::uint64_t HeldLease::earliest_ms(Instant now) const {
  CHECK(now < end() && tenure_.grant.process == process_);
  const auto passed = std::chrono::floor<std::chrono::milliseconds>(now - tenure_.granted_at);
  return tenure_.grant.cluster_ms + static_cast<std::uint64_t>(passed.count());
}

// Returns an upper bound on the leader's cluster time: the grant's timestamp, plus 125 % of the
// duration since the lease was requested. The extra 25 % cover two effects: the leader's clock may
// run 10 % faster than this node's, and the leader may correct the cluster time by another 10 %.
std::uint64_t HeldLease::latest_ms(Instant now) const {
  CHECK(now < end());
  const Duration passed = (now - Instant(tenure_.grant.asked_at)) * 5 / 4;
  return tenure_.grant.cluster_ms + 1 +
         static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::milliseconds>(passed).count());
}

}  // namespace holdfast::replica
