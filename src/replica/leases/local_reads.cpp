#include "replica/leases/local_reads.hpp"

#include <algorithm>

namespace holdfast::replica {

LocalReads::LocalReads(raft::Core& core, const kv::StateMachine& machine, ClusterClock& clock,
                       Output& output, std::uint64_t nonce)
    : core_(core),
      machine_(machine),
      clock_(clock),
      grants_(core, output),
      held_(core, output.messages, nonce),
      unapplied_(core, machine),
      has_leader_lease_(core.config().lease_reads) {}

void LocalReads::receive(Instant now, NodeId from, const wire::LeaseRequest& request) {
  if (!core_.is_leader()) return;
  grants_.receive(now, from, request, clock_.read(now, machine_.cluster_time_ms()));
}

void LocalReads::before_effects(Instant now, bool can_elect) {
  raft::LeaseControl(core_).set_lease_reads(has_leader_lease_ || is_on());
  // Renewing a void lease takes an election, and a failed election would depose this leader.
  grants_.set_on(is_on() && (can_elect || !raft::LeaseControl(core_).is_lease_void()));
  held_.set_on(is_on() && !is_stopping_);
  grants_.step(now);
}

bool LocalReads::wants_lease() const {
  return is_on() && !is_stopping_ && core_.membership().is_voter(core_.id());
}

std::optional<Freshness> LocalReads::freshness(Instant now) {
  if (!is_on() || now >= lease_end()) return std::nullopt;
  if (core_.is_leader())
    return Freshness{core_.commit_index(), now, clock_.read(now, machine_.cluster_time_ms())};
  // A read at a follower must see the effects of the follower's whole log, because the leader may
  // have committed any of these entries without the follower knowing yet.
  return Freshness{core_.log().last_index(), now, held_.earliest_ms(now)};
}

std::optional<std::uint64_t> LocalReads::admit(Instant now, const kv::Call& read, bool is_barrier) {
  constexpr Duration kUseLasts = std::chrono::seconds(10);
  const bool leads = core_.is_leader();
  const std::optional<Freshness> fresh = freshness(now);
  if (!fresh) return std::nullopt;
  if (!leads && !is_barrier) used_until_ = now + kUseLasts;
  const Index last = fresh->index;
  const bool is_complete = last <= machine_.applied_index();
  if (is_barrier && !is_complete) return std::nullopt;
  if (unapplied_.may_change(read, last)) return std::nullopt;

  const std::uint64_t earliest_ms = fresh->cluster_ms;
  const std::uint64_t latest_ms =
      std::max(leads ? earliest_ms : held_.latest_ms(now), unapplied_.time_ms());
  // Don't read locally if one of the read's keys may be due to expire. For a barrier read, check
  // all keys, because its reply promises that client-side caches were told of every expired key.
  const bool may_see_expiry = is_barrier
                                  ? machine_.next_expiry_ms().value_or(UINT64_MAX) <= latest_ms
                                  : machine_.may_see_due_key(read, latest_ms);
  if (may_see_expiry) return std::nullopt;
  if (is_complete) {
    complete_in_ = core_.term();
    complete_ms_ = earliest_ms;
  }
  return earliest_ms;
}

}  // namespace holdfast::replica
