#include "replica/leases/lease_grants.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <ranges>

#include "base/check.hpp"

namespace holdfast::replica {

namespace {

// The maximum length of a lease. An unresponsive holder blocks commits until its lease ends, and a
// leader that can't commit for ten seconds (commit_stall_max) steps down. A lease must end well
// before that.
constexpr Duration kGrantMax = std::chrono::seconds(5);

std::string loss_text(NodeId holder, FollowerPace::Loss loss) {
  const char* cause = loss.fault == FollowerPace::Fault::kTooFar
                          ? "its round trips take too long"
                          : "writes have waited for it too long or too often";
  return fmt::format(
      "node {} loses its lease, because {}. Its reads take a round trip until it has kept up for "
      "{} s",
      holder.value(), cause, loss.probation / std::chrono::seconds(1));
}

}  // namespace

// Forgets all granted leases when this node gains or loses the leadership. A new term's leader need
// not honour older leases, because no election can succeed before they have ended.
void LeaseGrants::notice_term() {
  const Term term = core_.is_leader() ? core_.term() : Term();
  if (std::exchange(term_, term) == term) return;
  leases_.clear();
  paces_.clear();
  commit_max_.reset();
}

void LeaseGrants::receive(Instant now, NodeId from, const wire::LeaseRequest& request,
                          std::uint64_t cluster_ms) {
  CHECK(core_.is_leader());
  notice_term();
  if (request.term != term_ || request.received > core_.log().last_index()) return;
  const Holder holder{from, request.process};
  if (const auto held = leases_.find(holder); held != leases_.end()) {
    held->second.received = std::max(held->second.received, request.received);
    if (request.returned_at >= held->second.asked_at) leases_.erase(held);
  }
  control_.note_receipt(from, request.received);
  FollowerPace& pace = paces_.try_emplace(from, core_.config()).first->second;
  pace.note_progress(now, Index(), request.received);
  if (request.asked_at > Duration()) {
    pace.note_request(now, request.round_trip);
    pace.judge(now, usual_round_trip(now));
    const Duration lasts = grant(now, holder, request);
    const Index index = std::max(core_.commit_index(), core_.membership_index());
    output_.messages.push_back({from, wire::LeaseGrant{term_, request.process, request.asked_at,
                                                       lasts, index, cluster_ms}});
  }
  limit_commits();
}

// Returns how long the holder may use the lease, or zero if it gets none. The leader honours the
// lease for longer than that, because the holder's clock may be slower.
Duration LeaseGrants::grant(Instant now, const Holder& holder, const wire::LeaseRequest& request) {
  const raft::Config& config = core_.config();
  const auto shortened = [&](Duration time) {
    return time * (100 - config.lease_drift_percent) / 100;
  };
  // The lease relies on this node's promise not to vote until `end`. A restarted node withholds its
  // vote for only one election timeout, so no lease may be longer than that.
  Instant end = now + std::min(shortened(config.election_timeout_min), kGrantMax);
  end = std::min(end, control_.lease_end());
  if (end <= now || !may_hold(now, holder.first)) return {};
  control_.promise(now, end);
  Lease& lease = leases_[holder];
  lease = {.asked_at = std::max(lease.asked_at, request.asked_at),
           .end = std::max(lease.end, end),
           .received = std::max(lease.received, request.received)};
  paces_.at(holder.first).note_grant();
  return shortened(end - now);
}

bool LeaseGrants::has_lease(NodeId node) const {
  const auto first = leases_.lower_bound({node, 0});
  return first != leases_.end() && first->first.first == node;
}

bool LeaseGrants::may_hold(Instant now, NodeId node) const {
  const raft::Member* member = core_.membership().find(node);
  return is_on_ && !core_.is_transferring() && member != nullptr && member->votes &&
         paces_.at(node).keeps_up(now);
}

// Returns the round-trip time within which a quorum answers. The times are negated, because
// reached_by_quorum() treats higher values as better.
Duration LeaseGrants::usual_round_trip(Instant now) const {
  constexpr Duration kUnknown = std::chrono::hours(1);
  return -core_.membership().reached_by_quorum([&](NodeId node) {
    if (node == core_.id()) return Duration();
    const auto pace = paces_.find(node);
    return pace == paces_.end() ? -kUnknown : -pace->second.round_trip(now).value_or(kUnknown);
  });
}

void LeaseGrants::step(Instant now) {
  notice_term();
  if (!term_ || (!is_on_ && leases_.empty())) return;
  const bool is_all_committed = core_.commit_index() == core_.log().last_index();
  const Index stored = is_all_committed ? core_.commit_index() : control_.stored_index();
  for (auto& [node, pace] : paces_) {
    pace.note_progress(now, stored, control_.match_of(node));
    const auto loss = pace.take_loss();
    // Warn only if the node still holds a lease, because otherwise it has delayed no write.
    if (loss && has_lease(node)) output_.warnings.push_back(loss_text(node, *loss));
  }
  std::erase_if(leases_, [&](const auto& held) { return held.second.end <= now; });
  for (auto& [holder, lease] : leases_) {
    if (may_hold(now, holder.first) || std::exchange(lease.is_recalled, true)) continue;
    output_.messages.push_back(
        {holder.first, wire::LeaseGrant{.term = term_, .process = holder.second}});
  }
  limit_commits();
  if (is_on_) control_.renew_void_lease(now);
}

// Caps the commit index at the last entry that all lease holders have received. An entry counts as
// received in two cases:
// - The process that holds the lease has reported the entry.
// - The entry is on the holder's disk, so the holder has it even after a restart.
void LeaseGrants::limit_commits() {
  check_invariants();
  std::optional<Index> limit;
  for (const auto& [holder, lease] : leases_) {
    const Index received = std::max(lease.received, control_.match_of(holder.first));
    limit = std::min(limit.value_or(received), received);
  }
  commit_max_ = limit ? std::optional(std::max(*limit, core_.commit_index())) : std::nullopt;
  control_.limit_commits(limit);
}

// Checks two conditions that keep lease holders from serving stale reads:
// 1. This leader commits no entry that a holder lacks. Entries in a snapshot are exempt.
// 2. While a lease lasts, this node neither votes nor hands over its leadership.
void LeaseGrants::check_invariants() const {
  CHECK(!commit_max_ || core_.commit_index() <= std::max(*commit_max_, core_.snapshot().index));
  CHECK(leases_.empty() || !control_.is_lease_void());
  for (const Lease& lease : leases_ | std::views::values)
    CHECK(lease.end <= control_.promised_until());
}

Instant LeaseGrants::next_deadline() const {
  Instant next = Instant::max();
  if (core_.commit_index() == core_.log().last_index() && !core_.is_transferring()) return next;
  for (const Lease& lease : leases_ | std::views::values) next = std::min(next, lease.end);
  return next;
}

}  // namespace holdfast::replica
