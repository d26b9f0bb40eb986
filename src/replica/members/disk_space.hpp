#pragma once

#include <optional>
#include <string>
#include <vector>

#include "raft/core.hpp"
#include "replica/core/types.hpp"
#include "replica/members/member_disks.hpp"
#include "replica/reads/read_queue.hpp"
#include "storage/disk/disk_reserve.hpp"
#include "wire/messages.hpp"

namespace holdfast::replica {

// Decides which requests this node refuses because disks are full or have lost their files, and
// whether it should lead then.
//
// A full disk still has a reserve for writes that remove data. Every node stores what the leader
// accepts, so the reserves only last if all nodes refuse other writes. They do so as soon as the
// nodes that have room are no majority.
class DiskSpace {
 public:
  // REQUIRES: the arguments outlive this object.
  DiskSpace(const Config& config, raft::Core& core) : config_(config), core_(core), disks_(core) {}

  MemberDisks& members() { return disks_; }
  const MemberDisks& members() const { return disks_; }
  // A node whose files are lost counts as full, too.
  bool is_full() const { return disks_.own_room() != storage::DiskRoom::kEnough; }
  bool can_write() const { return disks_.can_write(core_.id()); }
  bool are_files_lost() const { return disks_.own_room() == storage::DiskRoom::kLost; }
  // Whether a request that adds no data can go through the log.
  bool can_commit() const { return can_write() && !disks_.block_commits(); }
  // The leader has committed the entries up to `index`.
  void note_committed(Index index);

  // The reply to a client's write if it is refused because of a disk.
  std::optional<kv::Reply> refuse(const kv::Call& write) const;
  // These return why writes or reads are refused, or an empty string if they are accepted.
  std::string write_refusal(bool frees_space) const;
  std::string read_refusal() const;
  // Whether the core must not get this message, because it may begin a term that can't be stored.
  bool must_drop(const raft::Message& message) const;
  // While this disk is full and this node leads, tries every Config::resend_interval to transfer
  // leadership. If no other node has room, this one stays the leader as long as it can write. It
  // also stays if no quorum can write, so that reads and backups still work. To be called in each
  // turn.
  void step(Instant now, std::vector<std::string>& warnings);
  // Follower: while nothing can be written, refuses the reads that would wait for room. These need
  // missing entries, or a request to the leader in a term that is not on disk.
  void maybe_refuse_reads(ReadQueue& reads);

 private:
  bool may_refuse_reads() const { return !can_write() && !core_.is_leader(); }
  bool lacks_entries() const;
  void yield_to_better_leader(Instant now);
  void transfer_leadership(Instant now);
  std::string own_trouble(const char* consequence) const;

  const Config& config_;
  raft::Core& core_;
  MemberDisks disks_;
  Instant now_;                        // of the last step
  bool were_files_lost_ = false;       // at the last step
  bool were_commits_blocked_ = false;  // at the last step
  Instant next_transfer_;
  std::optional<Instant> better_leader_since_;
  Index committed_;  // see note_committed(); zero while this node can write
  Instant lags_until_;
};

}  // namespace holdfast::replica
