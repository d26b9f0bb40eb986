#include "sim/lease_check.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace holdfast::sim {

namespace {

[[noreturn]] void fail_for_holder(NodeId holder, std::string_view what) {
  throw Monitor::Violation(fmt::format("node {} has a lease, but {}", holder.value(), what));
}

}  // namespace

// Records until when the sender has promised not to vote, in simulator time.
// - The sender's clock may run 4.5 % fast, so only 955/1000 of a promised duration is certain.
// - A LeaseGrant states only 900/1000 of the promised duration, so its factor is 955/900.
void LeaseCheck::sent(Instant now, const raft::Core& core, Instant lease_end,
                      const std::vector<replica::Outgoing>& messages) {
  leases_[core.id()] = {core.term(), core.verified_index(), lease_end};
  Instant& until = promised_until_[core.id()];
  for (const replica::Outgoing& outgoing : messages) {
    const auto* of_raft = std::get_if<raft::Message>(&outgoing.message);
    if (const auto* answer = std::get_if<raft::HeartbeatResponse>(of_raft))
      until = std::max(until, now + answer->promise * 955 / 1000);
    if (const auto* grant = std::get_if<wire::LeaseGrant>(&outgoing.message))
      until = std::max(until, now + grant->lasts * 955 / 900);
  }
}

void LeaseCheck::turn_ended(Instant now, const raft::Core& core, Instant lease_end) {
  if (monitor_.has_given_up()) return;
  leases_[core.id()] = {core.term(), core.verified_index(), lease_end};
  if (std::exchange(committed_, monitor_.committed()) != monitor_.committed()) committed_at_ = now;
  if (now < lease_end) check_promises(core, lease_end);
  for (const auto& [holder, lease] : leases_) {
    // Skip a lease that has ended by `now`, or by the last commit. That commit may be later than
    // `now`, because the turns of two nodes can overlap in simulated time.
    if (std::max(now, committed_at_) >= lease.end) continue;
    if (lease.received < committed_) fail_for_holder(holder, "lacks a committed entry");
    if (core.is_leader() && core.term() > lease.term)
      fail_for_holder(holder, "a newer leader exists");
  }
}

void LeaseCheck::check_promises(const raft::Core& core, Instant lease_end) const {
  for (const auto counts : {&raft::Member::votes, &raft::Member::voted}) {
    int surplus = 0;
    for (const raft::Member& member : core.membership().members) {
      const auto promise = promised_until_.find(member.id);
      const bool lasts = promise != promised_until_.end() && promise->second >= lease_end;
      if (member.*counts) surplus += lasts ? 1 : -1;
    }
    if (surplus <= 0) fail_for_holder(core.id(), "no majority has promised to wait for its end");
  }
}

}  // namespace holdfast::sim
