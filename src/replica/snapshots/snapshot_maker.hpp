#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "base/prng.hpp"
#include "raft/core.hpp"
#include "replica/core/snapshot_jobs.hpp"
#include "replica/core/types.hpp"
#include "replica/snapshots/log_limits.hpp"
#include "replica/snapshots/rate_limit.hpp"
#include "replica/snapshots/slow_sync_watch.hpp"
#include "replica/snapshots/snapshot_turns.hpp"

namespace holdfast::replica {

// Decides when this node makes a snapshot of its state, and hands the state in chunks to the
// SnapshotWorker while the node goes on applying entries.
//
// A snapshot is due when the log since the last one has outgrown the state; see LogLimits. If the
// state has grown, its size at the last snapshot counts, because a log of new keys never exceeds
// it.
//
// A due snapshot waits for this node's turn (SnapshotTurns), at most until the log has three times
// the bytes or the work that made it due. It does not wait if it was requested, or if space is
// short.
//
// A short log may take long to replay, so work makes a snapshot due as well; see
// Config::snapshot_work. For a large state, that limit is a little more than the time that the copy
// takes, so that a busy node does not make one snapshot after another.
//
// The copy slows down while the log's syncs are slow (SlowSyncWatch), but only as long as it is
// ahead of the log's growth. It never stops.
class SnapshotMaker {
 public:
  // `saved` is the state in the newest snapshot.
  SnapshotMaker(std::uint64_t nonce, const Config& config, const kv::StateMachine& saved)
      : config_(config),
        prng_(nonce),
        turns_(config.raft.id),
        limits_(config),
        saved_state_bytes_(saved.state_bytes()) {}

  SnapshotTurns& turns() { return turns_; }
  LogLimits& limits() { return limits_; }
  std::size_t saved_state_bytes() const { return saved_state_bytes_; }

  // An entry was applied that takes this many bytes in the log, and took this much work.
  void applied(std::size_t bytes, std::uint64_t work) {
    log_bytes_ += bytes;
    work_ += work;
    work_since_step_ += work;
  }
  // The entries of this turn took this long. Their work is an estimate, which is far too low on a
  // slow machine, so at least half of this time counts.
  void applying_took(Duration time);
  // Makes a snapshot even if the log is small. The request is completed when a snapshot of the
  // present state, or of a later one, is durable.
  void request(RequestKey key);
  // Makes a snapshot even if nothing has changed, for example because the newest one is damaged.
  // A restored node first waits until its cluster has begun, unless its files are lost.
  void replace() { replaces_ = true; }

  // Begins a snapshot if one is due, and adds jobs for as many chunks as may wait to be written.
  void step(Instant now, const raft::Core& core, kv::StateMachine& machine,
            std::vector<SnapshotJob>& jobs);
  // Stops making a snapshot, because a received one has replaced the state with one of this size.
  void abandon(std::size_t state_bytes, std::vector<SnapshotJob>& jobs);

  // The results of the jobs. They are ignored if the snapshot was abandoned meanwhile.
  void on(const result::ChunkAdded& added) {
    if (making_ && added.number == number_) unwritten_bytes_ -= added.bytes;
  }
  // Returns the index of the last entry in the snapshot.
  Index on(const result::SnapshotMade& made);
  void on(Instant now, const result::SnapshotFailed& failed);

  // On a full disk, a snapshot is due as soon as it takes half as much room as the log that it
  // replaces, or less.
  // On a full disk, the newest snapshot counts like log, because a new one frees its space too.
  void set_disk_full(bool is_full, std::uint64_t snapshot_bytes) {
    is_disk_full_ = is_full;
    replaced_bytes_ = is_full ? snapshot_bytes : 0;
  }
  bool is_disk_full() const { return is_disk_full_; }
  // While writers wait for the space that a snapshot frees, it is made at full speed.
  void set_awaited(bool is_awaited) { is_awaited_ = is_awaited; }
  // Ends the pause after a failed snapshot, because the cause may have passed.
  void end_pause() { not_before_ = Instant(); }
  // While files of the data folder are lost, the newest snapshot may be one of them.
  void set_files_lost(bool are_lost) { are_files_lost_ = are_lost; }
  bool are_files_lost() const { return are_files_lost_; }

  // A snapshot is due when the log since the last one has more bytes than this, or sooner if the
  // state has grown.
  std::size_t log_bytes_max(const kv::StateMachine& machine) const;
  bool is_making() const { return making_.has_value(); }
  // The bytes that this snapshot, or else the next one, has yet to write, before compression.
  std::size_t bytes_to_come(const kv::StateMachine& machine) const {
    if (!making_) return machine.state_bytes();
    const std::size_t written = copied_bytes_ - unwritten_bytes_;
    return state_bytes_at_begin_ - std::min(state_bytes_at_begin_, written);
  }
  // The value of StateMachine::change_count() at the last snapshot.
  std::uint64_t saved_changes() const { return saved_changes_; }
  // When step() must be called to continue the copy; Instant::max() if that is not necessary.
  Instant next_deadline() const;
  std::vector<Completion> take_completions() { return std::exchange(completions_, {}); }

 private:
  struct Waiting {
    RequestKey key;
    bool has_begun = false;  // the snapshot that completes this request is being made
  };
  bool is_due(Instant now, const raft::Core& core, const kv::StateMachine& machine) const;
  bool has_outgrown(const kv::StateMachine& machine, std::uint64_t times) const;
  bool may_wait(const kv::StateMachine& machine) const;
  void begin(const raft::Core& core, kv::StateMachine& machine, std::vector<SnapshotJob>& jobs);
  std::uint64_t work_max(const kv::StateMachine& machine) const;
  std::size_t window_bytes(const kv::StateMachine& machine, std::uint64_t work_in_turn) const;
  void copy(Instant now, kv::StateMachine& machine, std::uint64_t work_in_turn,
            std::vector<SnapshotJob>& jobs);
  bool ignores_rate_limit(const kv::StateMachine& machine) const;
  bool is_far_behind(const kv::StateMachine& machine) const;
  bool gives_way(Instant now, const kv::StateMachine& machine) const;
  void complete_if(bool has_begun, const kv::Reply& reply);

  const Config& config_;
  Prng prng_;
  SnapshotTurns turns_;
  LogLimits limits_;
  SlowSyncWatch slow_syncs_;
  std::size_t saved_state_bytes_;  // in the newest snapshot
  bool is_disk_full_ = false;
  bool are_files_lost_ = false;
  bool is_awaited_ = false;
  std::uint64_t replaced_bytes_ = 0;
  std::size_t log_bytes_ = 0;  // applied since the last snapshot began
  std::uint64_t work_ = 0;     // of the same entries
  std::uint64_t work_since_step_ = 0;
  std::optional<raft::SnapshotMeta> making_;
  std::uint64_t number_ = 0;            // of the snapshot that is being made; random
  std::size_t log_bytes_at_begin_ = 0;  // log_bytes_ when it began, in case it fails
  std::uint64_t work_at_begin_ = 0;     // the same for work_
  std::uint64_t changes_at_begin_ = 0;  // StateMachine::change_count() when it began
  std::size_t state_bytes_at_begin_ = 0;
  std::uint64_t saved_changes_ = 0;
  bool is_copied_ = false;           // there are jobs for all of its chunks
  std::size_t copied_bytes_ = 0;     // of its chunks so far
  std::size_t unwritten_bytes_ = 0;  // of chunks that the worker has not written yet
  RateLimit rate_;                   // of the copy, unless ignores_rate_limit()
  bool replaces_ = false;            // see replace()
  Instant not_before_;               // earliest time for the next attempt after a failure
  std::vector<Waiting> waiting_;
  std::vector<Completion> completions_;
};

}  // namespace holdfast::replica
