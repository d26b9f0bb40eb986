#pragma once

#include <optional>

#include "raft/core.hpp"

namespace holdfast::raft {

// Optional calls that let the application share the leader's lease (Thesis §6.4.1) with followers,
// so that they can answer reads locally. Raft itself needs none of them.
// docs/internals/local-reads.md describes the protocol that Holdfast builds on these calls.
class LeaseControl {
 public:
  // REQUIRES: the core outlives this object.
  explicit LeaseControl(Core& core) : core_(core) {}

  // Changes Config::lease_reads. If this node has promised not to vote during a lease, turning the
  // setting off does not cancel that promise.
  void set_lease_reads(bool is_on) { core_.config_.lease_reads = is_on; }
  // Returns the time before which no other leader can be elected. That time is in the past unless
  // this node leads and has a lease.
  Instant lease_end() const { return core_.lease_end(); }
  // Whether this leader has told a transfer target to campaign. The target may then be elected at
  // any moment, so the leader has no lease for the rest of its term.
  bool is_lease_void() const;
  // If a failed transfer has left the lease void, campaigns for the next term to get a new lease.
  void renew_void_lease(Instant now);

  // Makes this node vote for nobody before `until`, even if it steps down.
  // REQUIRES: until <= lease_end().
  // REQUIRES: until <= now + Config::election_timeout_min, because a restarted node abstains only
  // for that long.
  void promise(Instant now, Instant until);
  Instant promised_until() const { return core_.promised_until_; }

  // Keeps this leader from committing entries after `last`; nullopt lifts the limit. While a limit
  // is set, the leader sends new entries to all voters at once (ignoring Config::spare_interval),
  // and completes no leadership transfer. The limit ends when the leader steps down.
  void limit_commits(std::optional<Index> last);
  // Reports that the peer has the entries up to `received` in memory. Their AppendRequests no
  // longer count for Config::window_messages, so a slow disk at the peer does not delay further
  // entries.
  void note_receipt(NodeId peer, Index received);
  // Returns the last entry that a majority has on disk. REQUIRES: this node leads.
  Index stored_index() const { return core_.stored_index(); }
  // Returns the last entry that the peer has on disk. REQUIRES: this node leads.
  Index match_of(NodeId peer) const { return core_.match_of(peer); }

 private:
  // Returns null unless this node leads.
  Core::Leader* leadership() const { return std::get_if<Core::Leader>(&core_.role_); }

  Core& core_;
};

}  // namespace holdfast::raft
