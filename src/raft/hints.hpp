#pragma once

#include <cstddef>
#include <set>
#include <utility>

#include "raft/core.hpp"

namespace holdfast::raft {

// Optional calls that tell a Core about the load on the nodes. Holdfast uses them so that a large
// message or a long command causes no election. Raft's safety depends on none of them.
class Hints {
 public:
  // REQUIRES: the core outlives this object.
  explicit Hints(Core& core) : core_(core) {}

  // Reports that a part of a large message from this peer has arrived. If the peer is the leader,
  // it counts as alive, although that message delays its heartbeats.
  void peer_is_sending(Instant now, NodeId peer);
  // Reports that a follower is alive in the current term, although it has answered no heartbeat
  // because it or this leader is busy. This counts for check-quorum, but not for reads or leases.
  void follower_is_alive(Instant now, NodeId peer);
  // Restarts the leader's timeouts Config::disk_stall_max and Config::commit_stall_max. Call this
  // if writes or commits were delayed for a harmless reason, such as a long command.
  void excuse_delay(Instant now);
  // Names the peers that lag in applying their logs. When the core itself picks the target of a
  // leadership transfer, it avoids them.
  void set_peers_behind(std::set<NodeId> peers) { core_.peers_behind_ = std::move(peers); }
  // These learners are not promoted, even if they have caught up.
  void keep_learners(std::set<NodeId> ids) { core_.kept_learners_ = std::move(ids); }
  void set_log_memory(std::size_t bytes) { core_.config_.log_memory_bytes = bytes; }
  // While this is set, the core hands out no committed entries, and may drop them from memory. Call
  // this if the state machine has to wait, so that they don't pile up.
  void hold_committed(bool holds) { core_.holds_committed_ = holds; }

 private:
  Core& core_;
};

}  // namespace holdfast::raft
