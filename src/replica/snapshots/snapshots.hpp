#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "replica/core/output.hpp"
#include "replica/snapshots/archive_feed.hpp"
#include "replica/snapshots/backup_leases.hpp"
#include "replica/snapshots/cold_file_receiver.hpp"
#include "replica/snapshots/peer_progress.hpp"
#include "replica/snapshots/snapshot_maker.hpp"
#include "replica/snapshots/snapshot_receiver.hpp"
#include "replica/snapshots/snapshot_sender.hpp"

namespace holdfast::replica {

// Everything that a replica does with snapshots: it makes them so that the log can be compacted, a
// leader sends the newest one to followers that need entries which the log no longer has (Raft §7),
// and a follower replaces its state by a snapshot that it received.
//
// There may not be enough memory for two states. So a follower frees its keys when it has verified
// the received file, and only then builds the new state. Its log and its snapshots stay on disk
// until that has succeeded, so it can vote, store entries and crash at any time in between. If it
// fails, the follower waits for the next snapshot, or stops if it needs the old state before that.
//
// If a follower needs log entries that are only on disk, this object passes them to the core.
//
// This object does no I/O. It adds jobs for the SnapshotWorker to Output::snapshot_jobs, and their
// results must be given to done() in the same order. A snapshot file that can't be read is replaced
// by a new one, and deleted only then, because a restart may still need it.
class Snapshots {
 public:
  // `newest` is the snapshot from which `machine` was built; its number is zero if there is none.
  // `config`, `core`, `machine` and `output` must outlive this object.
  Snapshots(const Config& config, std::uint64_t nonce, const storage::SnapshotId& newest,
            raft::Core& core, kv::StateMachine& machine, Output& output);

  void request(RequestKey key);  // see SnapshotRequest
  void fetch(RequestKey key, FetchRequest request);
  ArchiveFeed& archive_feed() { return archive_feed_; }
  SnapshotTurns& turns() { return maker_.turns(); }
  // The log and the snapshots may take this many bytes together.
  void set_disk_bytes(std::uint64_t bytes) { disk_bytes_ = bytes; }
  void set_loading_memory(kv::LoadingMemory memory) { loading_memory_ = memory; }
  SnapshotMaker& maker() { return maker_; }
  PeerProgress& peers() { return peers_; }
  // Ends the backups and the transfers of older snapshots, because their files would stop writes.
  void drop_older();
  // Makes a snapshot even if nothing has changed, unless one is being made.
  void renew() {
    if (!maker_.is_making() && machine_.applied_index()) maker_.replace();
  }
  // See ColdRepair::halted_peers(). To be called before each step().
  void serve_halted_peers(const std::map<NodeId, Index>& peers);
  void receive(NodeId from, const wire::ColdFileRequest& request);
  void receive(Instant now, const wire::ColdFileChunk& chunk) { cold_files_.on(now, chunk); }
  void receive(Instant now, NodeId from, const wire::SnapshotChunk& chunk);
  void receive(Instant now, NodeId from, const wire::SnapshotAck& ack);
  // Messages to and from this peer may have been lost.
  void link_reset(NodeId peer) { sender_.link_reset(peer); }
  // The state machine has applied an entry that takes this many bytes in the log.
  void applied(std::size_t log_bytes) { maker_.applied(log_bytes, machine_.work_of_last_entry()); }
  void applying_took(Duration time) { maker_.applying_took(time); }
  // Has another thread free what the state machine has dropped. Returns false if there is nothing.
  bool free_dropped();
  // False while the keys are freed for a received snapshot. The state machine must then neither
  // apply entries nor answer reads.
  bool has_keys() const { return keys_ == Keys::kPresent; }
  bool is_receiving() const { return receiver_.is_receiving() || !has_keys(); }
  // Removes the entries that the state has from a received snapshot. To be called before the
  // committed entries that the core has handed out are applied.
  void skip_installed(std::vector<raft::Committed>& committed);
  // Takes the result of a job. Returns true if the state machine was replaced by a received
  // snapshot.
  [[nodiscard]] bool done(Instant now, SnapshotResult result);
  // While files of the data folder are lost, the state in memory may be the last copy, so a
  // snapshot saves it at once. That ends the loss if only older snapshots or segments are gone.
  void set_files_lost(bool are_lost);
  // Makes and sends the snapshots that are due. To be called at next_deadline() at the latest.
  void step(Instant now, bool is_disk_full);
  Instant next_deadline() const;

  std::vector<Completion> take_completions() { return maker_.take_completions(); }
  // Sets the fields of `status` that are about making, sending and receiving snapshots.
  void describe(Status& status) const;

 private:
  enum class Keys : std::uint8_t {
    kPresent,
    kBeingBuilt,  // by job::FinishReceive
    kMissing,     // that job has failed
  };

  Index needless_until() const;
  void abandon_receive();
  void save_again();
  void maybe_save_later_entries(Instant now);
  void maybe_trim_log(Instant now);
  std::size_t log_bytes_for_peers();
  Index first_needed(Instant now);
  void made(Instant now, const result::SnapshotMade& made);
  void read(Instant now, result::ChunkRead& chunk);
  void loaded(result::EntriesLoaded& loaded);
  void read(result::ColdBytesRead& read);
  void checked(Instant now, result::ReceivedIsWhole& whole);
  void make_room(Instant now, const result::ReceivedIsWhole& whole);
  void receive_failed(const result::ReceiveFailed& failed);
  bool install(Instant now, result::LoadedSnapshot& loaded);
  void answer_fetch(result::FetchResult& fetched);
  void replace_newest(const std::string& reason);

  const Config& config_;
  raft::Core& core_;
  kv::StateMachine& machine_;
  Output& output_;

  SnapshotMaker maker_;
  SnapshotSender sender_{config_, core_, output_};
  BackupLeases leases_;
  SnapshotReceiver receiver_{core_, output_};
  ColdFileReceiver cold_files_{config_, output_};
  ArchiveFeed archive_feed_;
  PeerProgress peers_{core_};
  kv::LoadingMemory loading_memory_;
  std::uint64_t disk_bytes_ = UINT64_MAX;
  Keys keys_ = Keys::kPresent;
  bool is_ahead_of_core_ = false;  // the state has entries that the core has yet to hand out
  storage::SnapshotId newest_;     // number zero: there is none
  std::optional<storage::SnapshotId> broken_;  // can't be read; deleted when the next one is made
  std::uint32_t log_doublings_ = 0;            // see log_bytes_for_peers()
  Instant next_save_;                          // see maybe_save_later_entries()
  Duration save_pause_{};
};

}  // namespace holdfast::replica
