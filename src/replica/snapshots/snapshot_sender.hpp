#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "raft/core.hpp"
#include "replica/core/output.hpp"
#include "replica/core/snapshot_jobs.hpp"
#include "replica/core/types.hpp"
#include "replica/snapshots/rate_limit.hpp"

namespace holdfast::replica {

// The leader's side of snapshot transfers: sends the newest snapshot to each peer that needs
// entries which the log no longer has (Raft §7). A transfer goes like this:
//
//  1. The leader offers the file by an empty chunk.
//  2. The peer answers how many bytes of this file it already has.
//  3. The leader sends chunks from there on, within a window and a rate limit. After lost messages
//     it offers the file again.
//  4. The peer installs the snapshot, and its next AppendResponse ends the transfer.
//
// The file is pinned (job::Pin) while the peer accepts it, so that newer snapshots don't delete it.
//
// A transfer fails if the peer reports an error (disk full, damaged file), or if the log grows
// faster than the peer receives (Config::snapshot_log_for_peers). The peer is then offered the
// newest snapshot after a pause that doubles with each failure. During the pause no log is kept for
// the peer.
//
// With data tiering, the peer fetches cold files before step 4; see ColdFileReceiver. It keeps
// those files if the log overtakes the transfer, so that does not count as a failure. A halted peer
// also gets a snapshot; see ColdRepair.
class SnapshotSender {
 public:
  // The arguments must outlive this object.
  SnapshotSender(const Config& config, raft::Core& core, Output& output)
      : config_(config), core_(core), output_(output) {}

  // Begins transfers, sends what is due and ends those that are finished. On a follower it only
  // ends the transfers. It also pins the snapshots in `leased`.
  void step(Instant now, const storage::SnapshotId& newest,
            std::vector<storage::SnapshotId> leased);
  // Each of these peers needs a snapshot that includes the given entry, even if this node's log
  // has all entries that the peer lacks.
  void set_halted_peers(std::map<NodeId, Index> peers) { halted_peers_ = std::move(peers); }
  void set_tiered(bool is_tiered) { is_tiered_ = is_tiered; }
  // Transfers of an older snapshot begin again with `newest`, so that the older one's files can go.
  // Returns false if there are none.
  bool drop_older(const storage::SnapshotId& newest);
  // Returns true if the peer received the whole file but could not use it: the file may be damaged.
  bool on(Instant now, NodeId from, const wire::SnapshotAck& ack);
  // A part of a file was read, or could not be. A failed read of the newest snapshot counts as a
  // failure; after a failed read of an older one the transfer starts anew with the newest.
  void on(Instant now, result::ChunkRead chunk, const storage::SnapshotId& newest);
  // Messages to and from this peer may have been lost.
  void link_reset(NodeId peer);

  const std::vector<storage::SnapshotId>& pinned() const { return pinned_; }
  std::uint64_t accepted() const { return accepted_; }  // offers that peers have answered
  std::size_t count() const;                            // transfers that are not pausing
  // How often the log has grown faster than a peer received its snapshot; the maximum of all peers.
  std::uint32_t times_overtaken() const;
  std::string trouble() const;    // about the peer with the most failures; empty if there are none
  Instant next_deadline() const;  // for step(); Instant::max() if there is nothing to wait for

 private:
  struct Transfer {
    storage::SnapshotId id;
    std::uint64_t acked = 0;   // bytes on the peer's disk
    std::uint64_t read = 0;    // bytes for which there was a job::ReadChunk
    bool is_accepted = false;  // the peer has answered the offer
    bool is_offered = false;
    Instant progress_at = {};           // when something was sent or acknowledged last
    Duration patience{};                // without progress for this long, the file is offered again
    std::uint32_t failures = 0;         // in a row
    std::uint32_t times_overtaken = 0;  // by the log; each one doubles the rate
    std::optional<Instant> paused_until = {};  // the end of the pause after a failure
  };
  bool needs_file(const Transfer& transfer) const;
  void pin(std::vector<storage::SnapshotId> pinned);
  void begin(NodeId peer, Transfer& transfer, const storage::SnapshotId& newest);
  void send(Instant now, NodeId peer, Transfer& transfer);
  void fail(Instant now, NodeId peer, Transfer& transfer, const std::string& reason);
  void offer(Instant now, NodeId peer, Transfer& transfer);
  bool awaits_answer(const Transfer& transfer) const;
  Instant offer_again_at(const Transfer& transfer) const;
  bool is_within_window(const Transfer& transfer) const;
  std::uint64_t bytes_per_second() const;

  const Config& config_;
  raft::Core& core_;
  Output& output_;
  std::map<NodeId, Transfer> transfers_;
  std::vector<storage::SnapshotId> pinned_;
  std::uint64_t accepted_ = 0;
  std::map<NodeId, Index> halted_peers_;
  bool is_tiered_ = false;
  RateLimit rate_;  // for all peers together
};

}  // namespace holdfast::replica
