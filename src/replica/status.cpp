// How a replica describes its state, for commands such as INFO and for tests.

#include <algorithm>
#include <utility>

#include "kv/state/eviction.hpp"
#include "replica/replica_state.hpp"

namespace holdfast::replica {

std::string_view to_string(Role role) {
  switch (role) {
    case Role::kFollower:
      return "follower";
    case Role::kPreCandidate:
      return "pre-candidate";
    case Role::kCandidate:
      return "candidate";
    case Role::kLeader:
      return "leader";
  }
  std::unreachable();
}

namespace {

std::vector<NodeId> voters_of(const raft::Membership& membership) {
  std::vector<NodeId> voters;
  for (const raft::Member& member : membership.members) {
    if (member.votes) voters.push_back(member.id);
  }
  return voters;
}

}  // namespace

Status Replica::status() const {
  const State& s = *state_;
  Role role = Role::kFollower;
  if (s.core.is_leader()) role = Role::kLeader;
  if (s.core.is_candidate()) role = Role::kCandidate;
  if (s.core.is_pre_candidate()) role = Role::kPreCandidate;
  Status status{.id = s.core.id(),
                .role = role,
                .term = s.core.term(),
                .leader = s.core.leader(),
                .voted_for = s.core.voted_for(),
                .last_index = s.core.log().last_index(),
                .commit_index = s.core.commit_index(),
                .durable_index = s.core.durable_index(),
                .applied_index = s.machine.applied_index(),
                .voters = voters_of(s.core.membership()),
                .membership = s.core.membership(),
                .membership_settled = !s.core.membership().is_joint() &&
                                      s.core.membership_index() <= s.core.commit_index(),
                .match = s.core.matches(),
                .keys = s.machine.key_count(),
                .databases = s.describe_databases(),
                .removals = s.removals,
                .cache_settings = s.machine.eviction().settings(),
                .caches = s.evictor.describe(),
                .is_indexing_caches = s.machine.eviction().is_indexing(),
                .data_memory = s.machine.memory(),
                .state_bytes = s.machine.state_bytes(),
                .scripts = s.machine.scripts(),
                .sessions = s.machine.session_count(),
                .session_reply_bytes = s.machine.session_reply_bytes(),
                .cluster_time_ms = s.machine.cluster_time_ms(),
                .wall_ahead_ms = s.clock.wall_ahead_ms(s.now),
                .pending_writes = s.writes.size(),
                .pending_reads = s.reads.size(),
                .pending_bytes = s.backlog.request_bytes(),
                .rules = s.machine.rules(),
                .rules_known = s.config.rules,
                .key_events = s.machine.key_events().letters(),
                .request_limits = s.machine.request_limits(),
                .snapshot_index = s.core.snapshot().index,
                .first_index = s.core.log().first_index(),
                .log_bytes = s.core.log().bytes(),
                .log_memory_bytes = s.core.log().memory_bytes(),
                .storage_stalled = s.disk.is_full(),
                .are_files_lost = s.disk.are_files_lost(),
                .has_lease = s.now < s.local_reads.lease_end(),
                .local_reads = s.reads.answered_locally(),
                .last_term = s.core.log().last_term()};
  s.snapshots.describe(status);
  s.cooling.describe(status.tiering);
  s.repair.describe(status.tiering);
  // The repair keeps only a limited number of the damaged keys.
  if (std::uint64_t& keys = status.tiering.damaged_keys; keys > 0)
    keys = std::max(keys, s.cooling.unreadable_values());
  status.tiering.unfit_learners = s.learners.find_unfit();
  status.tiering.room = s.own_room();
  status.tiering.pinned_bytes = s.evictor.limit().pinned_bytes();
  status.tiering.pinned_bytes_max = s.evictor.limit().pinned_bytes_max();
  status.is_loading =
      s.is_joining || !s.snapshots.has_keys() || s.machine.import_state().is_restoring();
  return status;
}

const kv::StateMachine& Replica::machine() const {
  return state_->machine;
}

// The mean time to live is zero if the mean expiry has passed, since expired keys may not be
// removed yet.
std::vector<DatabaseStatus> Replica::State::describe_databases() const {
  const std::uint64_t time_ms = std::max(machine.cluster_time_ms(), clock.estimate(now));
  std::vector<DatabaseStatus> databases;
  for (const kv::DatabaseCounts& counts : machine.databases()) {
    databases.push_back({.number = counts.number,
                         .keys = counts.keys,
                         .keys_expiring = counts.expiring,
                         .ttl_mean_ms = std::max(counts.mean_expiry_ms, time_ms) - time_ms,
                         .hashes_expiring = counts.hashes_expiring});
  }
  return databases;
}

bool Replica::is_current() const {
  return state_->core.leader() && state_->writes.has_opened();
}

bool Replica::is_ready() const {
  return state_->writes.has_opened() && !state_->is_joining && !state_->state_check.may_be_wrong();
}

bool Replica::is_receiving_snapshot() const {
  return state_->snapshots.is_receiving();
}

const raft::Core& Replica::core() const {
  return state_->core;
}

std::uint64_t Replica::digest() {
  return state_->snapshots.has_keys() ? state_->machine.digest() : 0;
}

}  // namespace holdfast::replica
