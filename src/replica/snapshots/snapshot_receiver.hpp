#pragma once

#include <optional>
#include <string>

#include "raft/core.hpp"
#include "replica/core/output.hpp"
#include "replica/core/snapshot_jobs.hpp"
#include "replica/core/types.hpp"

namespace holdfast::replica {

// The follower's side of a snapshot transfer. A transfer that was interrupted by a lost connection
// or an election continues where it stopped if a leader offers the same file again.
class SnapshotReceiver {
 public:
  // Adds jobs, and acknowledgements for the leader, to `output`. The arguments must outlive this
  // object.
  SnapshotReceiver(const raft::Core& core, Output& output) : core_(core), output_(output) {}

  // REQUIRES: `from` is the leader of the current term.
  void on(NodeId from, const wire::SnapshotChunk& chunk);
  void on(const result::ReceiveProgress& received);
  void on(const result::ReceiveFailed& failed);
  // The snapshot was received completely, or is no longer needed.
  void end();

  bool is_receiving() const { return incoming_.has_value(); }
  // Whether the transfer will never go on, because another leader has sent these entries instead.
  bool is_overtaken_by(Index committed) const {
    return incoming_ && !incoming_->is_complete && incoming_->id.last.index <= committed;
  }
  // Whether this file is on disk, and no leader has offered another one since.
  bool has_whole(const storage::SnapshotId& id) const {
    return incoming_ && incoming_->id == id && incoming_->is_complete;
  }
  std::uint64_t received() const { return incoming_ ? incoming_->on_disk : 0; }  // bytes
  std::uint64_t total() const { return incoming_ ? incoming_->id.bytes : 0; }    // bytes
  // Why the last transfer failed; empty if it did not.
  const std::string& trouble() const { return trouble_; }

 private:
  struct Incoming {
    storage::SnapshotId id;
    NodeId from;
    std::uint64_t on_disk = 0;  // bytes
    std::uint64_t next = 0;     // the offset of the next chunk: bytes on disk or in jobs
    bool is_open = false;       // job::BeginReceive is done, so `on_disk` is known
    bool is_complete = false;
  };

  void acknowledge(std::uint64_t received);

  const raft::Core& core_;
  Output& output_;
  std::optional<Incoming> incoming_;
  std::string trouble_;  // the operator is warned only when it changes
};

}  // namespace holdfast::replica
