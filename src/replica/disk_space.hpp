#pragma once

#include <map>

#include "raft/core.hpp"
#include "replica/read_queue.hpp"
#include "replica/types.hpp"
#include "storage/disk/disk_reserve.hpp"
#include "wire/messages.hpp"

namespace holdfast::replica {

// Knows how much room this node's disk has, and which other disks are full. Decides which writes
// are accepted, and makes a leader with a full disk transfer its leadership to a node that has
// room.
//
// A full disk still has a reserve for writes that remove data. Every node stores what the leader
// accepts, so the reserves only last if all nodes refuse other writes. They do so as soon as the
// nodes that have room are no majority.
class DiskSpace {
 public:
  explicit DiskSpace(const Config& config) : config_(config) {}

  void set_room(storage::DiskRoom room) { room_ = room; }
  bool is_full() const { return room_ != storage::DiskRoom::kEnough; }
  // Whether the log can be written. A full disk may still have its reserve.
  bool can_write() const { return room_ != storage::DiskRoom::kNone && !are_files_lost(); }
  // Such a node counts as one with a full disk, for itself and for the others.
  bool are_files_lost() const { return room_ == storage::DiskRoom::kLost; }
  // Another node has reported on its disk. A full one is forgotten unless the node repeats it.
  void note_peer(Instant now, NodeId peer, bool is_full);
  void add_to(wire::Report& report, bool is_complete);  // see Replica::take_report()

  // The reply to a client's write if it is refused because of a full disk.
  std::optional<kv::Reply> refuse(const kv::Call& write, const raft::Membership& membership) const;
  // While this disk is full and this node leads, tries every Config::resend_interval to transfer
  // leadership. If no other node has room, this one stays the leader as long as it can write. A
  // leader that has lost files then stays as well, so that reads and backups still work. To be
  // called in each turn.
  void step(Instant now, raft::Core& core);
  // Follower: while nothing can be written, refuses the reads that would wait for room. These need
  // missing entries, or a request to the leader in a term that is not on disk.
  void maybe_refuse_reads(const raft::Core& core, ReadQueue& reads) const;

 private:
  void transfer_leadership(Instant now, raft::Core& core) const;
  bool has_quorum_with_room(const raft::Membership& membership) const;
  kv::Reply refusal(const char* consequence) const;

  const Config& config_;
  storage::DiskRoom room_ = storage::DiskRoom::kEnough;
  std::map<NodeId, Instant> full_peers_;  // until when the last report of each node counts
  bool was_full_ = false;                 // in this node's last report
  bool were_files_lost_ = false;          // at the last step
  Instant next_transfer_;
};

}  // namespace holdfast::replica
