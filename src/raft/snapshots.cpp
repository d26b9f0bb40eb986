// Snapshots and log compaction (Raft §7, Thesis §5). The core knows only which entry a snapshot
// ends with, and the membership there. Its caller writes, sends and loads the snapshot files.

#include <algorithm>

#include "base/check.hpp"
#include "raft/core.hpp"

namespace holdfast::raft {

SnapshotMeta Core::meta_at(Index index) const {
  CHECK(index <= commit_index_ && index >= snapshot_.index);
  const auto term_there = log_.term_at(index);
  CHECK(term_there.has_value());
  return {{index, *term_there}, memberships_.at(index)};
}

void Core::compact(Index last, std::size_t bytes_for_peers, Index needed,
                   std::size_t tail_bytes_max) {
  if (fault_ || last < snapshot_.index) return;
  CHECK(last <= handed_out_);
  snapshot_terms_ = terms_until(last);
  snapshot_ = {last, *log_.term_at(last)};
  memberships_.compact_to(last);
  needed = needed ? std::min(needed, first_needed_by_peers()) : first_needed_by_peers();
  const Index first_for_peers =
      std::max(needed, log_.first_within(bytes_for_peers, log_.last_index()));
  const std::size_t tail_bytes = std::min(config_.log_tail_bytes, tail_bytes_max);
  Index first = std::min(log_.first_within(tail_bytes, last), first_for_peers);
  first = std::max(first, std::min(unreadable_, last).next());
  if (first <= log_.first_index()) return;
  auto dropped = log_.compact_to(first.prev());
  if (!dropped.empty()) effects_.dropped.push_back(std::move(dropped));
  durability_.log_compacted(first);
}

// The first entry that is needed by peers to which a snapshot is being sent. If it were dropped,
// they would need another snapshot, and under a steady load they would never catch up.
Index Core::first_needed_by_peers() const {
  Index first(UINT64_MAX);
  const auto* leader = std::get_if<Leader>(&role_);
  if (!leader) return first;
  for (const auto& [node, peer] : leader->peers) {
    if (!peer.snapshot_sent) continue;
    first = std::min(first, std::max(peer.snapshot_sent, peer.match()).next());
  }
  return first;
}

std::vector<NodeId> Core::peers_behind_log() const {
  std::vector<NodeId> behind;
  const auto* leader = std::get_if<Leader>(&role_);
  if (!leader || fault_) return behind;
  for (const auto& [node, peer] : leader->peers) {
    if (!log_.term_at(peer.next().prev())) behind.push_back(node);
  }
  return behind;
}

void Core::snapshot_sent(NodeId node, Index last) {
  auto* leader = std::get_if<Leader>(&role_);
  if (!leader) return;
  if (const auto peer = leader->peers.find(node); peer != leader->peers.end()) {
    peer->second.snapshot_sent = last;
  }
}

bool Core::install(Instant, const SnapshotMeta& snapshot) {
  const Position last = snapshot.last;
  // A correct sender has told us its own term, and that is not lower than the snapshot's.
  if (fault_ || last.term > term()) return false;
  const bool is_newer = last.index > commit_index_;
  if (is_newer) {
    // If our log contains the snapshot's last entry, the entries after it are kept. Any other log
    // is shorter than the snapshot or conflicts with it, and is dropped.
    const bool is_ahead = log_.term_at(last.index) == last.term;
    if (is_leader() && !is_ahead) {
      fault_ =
          "this leader lacks entry " + std::to_string(last.index.value()) + ", which is committed";
      return false;
    }
    trace("installs a snapshot of entry " + std::to_string(last.index.value()));
    snapshot_ = last;
    snapshot_terms_ = snapshot.terms;
    commit_index_ = handed_out_ = last.index;
    if (is_ahead) {
      memberships_.compact_to(last.index);
    } else {
      // If the sender joined later, it may not know the cluster's first membership. This node may
      // know it.
      const bool has_members = !snapshot.membership.members.empty();
      memberships_ =
          MembershipLog(last.index, has_members ? snapshot.membership : memberships_.first());
      if (membership().contains(id())) removed_ = false;
      reset_log(last);
    }
    // All these entries are committed, so the leader of this term has them (Raft §5.4.3).
    if (leader()) verified_ = std::max(verified_, last.index);
  }
  if (leader() && !is_leader()) {
    send(leader(), AppendResponse{.term = term(), .accepted = true, .match = last.index},
         durability_.newest_ticket());
  }
  return is_newer;
}

void Core::reset_log(Position base) {
  auto dropped = log_.reset(base);
  if (!dropped.empty()) effects_.dropped.push_back(std::move(dropped));
  durability_.log_reset(base);
  verified_ = std::min(verified_, base.index);
}

}  // namespace holdfast::raft
