#pragma once

#include <cstdint>
#include <optional>

#include "raft/core.hpp"
#include "replica/core/output.hpp"
#include "replica/time/cluster_clock.hpp"

namespace holdfast::replica {

// Keeps a ClusterClock in step with the members' wall clocks, the leadership and the applied
// entries, and warns the operator when the time jumps.
class Timekeeper {
 public:
  // The arguments must outlive this object.
  Timekeeper(const raft::Core& core, const kv::StateMachine& machine, ClusterClock& clock,
             Output& output)
      : core_(core), machine_(machine), clock_(clock), output_(output) {}

  // Sets this node's wall clock, in milliseconds of Unix time. To be called at the start and then
  // about once a second, because the expiry of keys depends on it.
  void set_unix_time(Instant now, std::uint64_t unix_ms);
  const WallClocks& wall_clocks() const { return wall_clocks_; }
  void receive(Instant now, NodeId peer, const wire::Report& report);
  // To be called when the term or the leader has changed.
  void notice_leader(Instant now);

  // The next two functions return an offset of the cluster time if this leader must propose one.
  std::optional<std::uint64_t> step(Instant now) {
    return core_.is_leader() && now >= offset_check_due_ ? watch_offset(now) : std::nullopt;
  }
  // The state machine has begun an entry of this term. For `is_live`, see ClusterClock::applied().
  std::optional<std::uint64_t> applied(Instant now, Term term, bool is_live);

 private:
  std::uint64_t agreed_unix_ms(Instant now) const;
  std::uint64_t offset_ms() const { return machine_.keyspace(0).clock_offset_ms(); }
  std::optional<std::uint64_t> watch_offset(Instant now);
  void warn_of_offset(std::uint64_t ms);

  const raft::Core& core_;
  const kv::StateMachine& machine_;
  ClusterClock& clock_;
  Output& output_;
  WallClocks wall_clocks_;
  Instant offset_check_due_;
};

}  // namespace holdfast::replica
