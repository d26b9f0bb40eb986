#include "node/lease_watch.hpp"

#include <algorithm>
#include <utility>

#include "replica/leases/local_reads.hpp"

namespace holdfast::node {

void LeaseWatch::end_turn(Instant now) {
  const replica::LocalReads& reads = node_.replica.local_reads();
  if (!reads.wants_lease()) {
    lacks_since_.reset();
    has_had_lease_ = is_reported_ = false;
    return;
  }
  if (now < reads.lease_end()) {
    lacks_since_.reset();
    has_had_lease_ = true;
    if (std::exchange(is_reported_, false))
      node_.log(LogLevel::kInfo,
                "this node has a lease now, and answers reads without a round trip");
    return;
  }
  if (is_reported_) return;
  if (!lacks_since_ || !node_.replica.is_current()) lacks_since_ = now;
  const Duration gap_max =
      std::max<Duration>(std::chrono::seconds(1), node_.raft().config().election_timeout_min);
  if (now - *lacks_since_ < gap_max) return;
  is_reported_ = true;
  node_.log(LogLevel::kWarning,
            "this node {}, so its reads take a round trip in spite of read-mode local. It may be "
            "stalling, or too far from the leader; see docs/reads.md",
            has_had_lease_ ? "has lost its lease" : "gets no lease");
}

Duration LeaseWatch::lost_for(Instant now) const {
  return is_reported_ && has_had_lease_ ? now - lacks_since_.value_or(now) : Duration();
}

}  // namespace holdfast::node
