#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "replica/cold/disk_brake.hpp"
#include "replica/core/output.hpp"

namespace holdfast::replica {

// Decides when this node moves values to its cold files, and hands that work to the SnapshotWorker.
// It also has the emptiest files rewritten, and warms the cold values that must be in memory.
//
// Values are cooled while the heap is above 7/8 of maxmemory. If writes come faster than cooling,
// the node stops applying entries at maxmemory, so that the writes are slowed and not refused.
// Cooling in turn waits for the DiskBrake.
class CoolingPlanner {
 public:
  // The facts about the node that a step needs.
  struct Situation {
    bool has_keys = true;  // see Snapshots::has_keys()
    bool is_disk_full = false;
    bool are_files_lost = false;     // the folder may belong to another node, so nothing is written
    bool may_need_snapshot = false;  // this node may have to receive a snapshot
    bool is_replaying = false;       // see job::TidyColdFiles
    bool is_making_snapshot = false;
    std::uint64_t snapshot_bytes = 0;       // see SnapshotMaker::bytes_to_come()
    std::uint64_t disk_bytes = UINT64_MAX;  // see DiskBytes::now
  };

  // `config`, `machine` and `output` must outlive this object. Without `loaded`, it does nothing.
  CoolingPlanner(const Config& config, std::uint64_t nonce, kv::StateMachine& machine,
                 Output& output, std::shared_ptr<kv::LoadedValues> loaded, std::size_t files);

  static kv::LoadingMemory loading_memory(const TieringConfig& config, const MemoryLimits& limits);

  // `heap_bytes` is called only if there is tiering. To be called in each turn, before step().
  void set_memory(const MemoryLimits& limits, const std::function<std::uint64_t()>& heap_bytes);
  void step(Instant now, const Situation& situation);
  void end_turn() { lookups_ += machine_.take_value_lookups(); }
  void on(Instant now, result::ColdValuesWritten& written);
  void on(Instant now, result::ColdFilesTidied& tidied);
  // A snapshot was made or installed, so files may be unused now.
  void snapshot_changed() { tidy_at_ = Instant(); }
  Instant next_deadline() const;

  // Whether tiering is on, or this node still has cold values or files.
  bool is_active() const {
    return loaded_ != nullptr &&
           (has_cold_values_ || tidied_.files > 0 || machine_.tiering().is_on);
  }
  // Whether no entry may be applied until more values are cold. It changes only in step().
  bool holds_entries() const { return holds_entries_; }
  // Whether that lasts until the disk takes values again.
  bool is_stalled() const { return holds_entries_ && !can_cool(); }
  bool holds_reads() const { return holds_entries_ && is_at_once() && can_cool(); }
  // Whether so many values were read or written since step() that the turn should end. One turn
  // could otherwise bring any amount of data into memory.
  bool has_grown_enough() const {
    if (loaded_ == nullptr) return false;
    return loaded_->counts().blocking_bytes - counts_at_step_.blocking_bytes > batch_bytes() ||
           (turn_memory_max_ && machine_.memory() > *turn_memory_max_);
  }
  // These are for LoadLimits.
  bool has_cold_values() const { return has_cold_values_; }
  std::uint64_t ahead_bytes() const;
  bool can_cool() const { return failure_.empty(); }
  // Whether the heap is nearly full, and cooling could change that.
  bool is_behind() const;
  ColdPressure pressure() const;
  std::uint64_t window_work() const;  // see ColdWindow
  bool is_braked() const { return is_braked_; }
  // Whether cooling waits for files that only backups and transfers of older snapshots keep.
  bool awaits_older_snapshots() const {
    return is_braked_ && tidied_.bytes_kept_by_older_snapshots > brake_.work_space_bytes() / 2;
  }
  // The part of the disk that the log and the snapshots must leave to the cold files.
  std::uint64_t claimed_disk_bytes() const;
  // Adds the cause to an OOM error if the memory may be full because cooling has failed.
  void explain_oom(Instant now, kv::Reply& reply) const;
  // Returns true, once, if a new snapshot would allow cold files to be deleted.
  bool take_wish_for_snapshot() { return std::exchange(wishes_snapshot_, false); }
  // The memory of loaded copies and of batches, which can be freed at any time.
  std::uint64_t buffer_bytes() const;
  // Each pass tries to move all values out of the suspect files, and so counts the damaged ones.
  std::uint64_t unreadable_values() const {
    return std::max(moving_.unreadable, moving_.unreadable_before);
  }
  void describe(TieringStatus& status) const;

 private:
  // A pass of the Cooler over the keys, and its batches.
  struct Pass {
    kv::CoolingBatch batch = {};
    std::size_t batches_under_way = 0;
    std::uint64_t bytes_under_way = 0;
    bool is_running = false;
    bool has_written = false;  // a value of this pass
    bool has_failed = false;   // the last batch
    bool is_in_vain = false;   // nothing was written since the last pass began
    // The values that this pass, and the one before it, could not read.
    std::uint64_t unreadable = 0;
    std::uint64_t unreadable_before = 0;
    Instant began = {};
    Instant next_step = {};
  };

  bool is_eager() const;
  bool is_at_once() const { return config_.tiering.eagerness == TieringConfig::Eagerness::kAtOnce; }
  std::uint64_t target_bytes() const { return limits_.maxmemory - limits_.maxmemory / 8; }
  std::uint64_t batch_bytes() const;
  std::uint64_t part_weight() const;
  bool wants_any_values() const;
  bool wants_middles() const;
  bool wants_cooling() const;
  bool may_warm() const;
  static bool may_step(const Pass& pass);
  bool must_hold_entries(bool has_coolable) const;
  void tidy(Instant now);
  void limit_loaded_values(std::uint64_t coolable);
  void cool(Instant now);
  void move_misplaced(Instant now);
  void send(Pass& pass, bool empties_files);

  const Config& config_;
  const std::uint64_t sparing_seed_;
  kv::StateMachine& machine_;
  Output& output_;
  std::shared_ptr<kv::LoadedValues> loaded_;
  MemoryLimits limits_;
  std::uint64_t heap_bytes_ = 0;
  kv::LoadedValues::Counts counts_at_step_;
  std::optional<std::uint64_t> turn_memory_max_;  // only while the heap is above maxmemory
  std::uint64_t frequent_share_ = 0;              // see limit_loaded_values()
  std::uint64_t middle_weight_ = 0;               // see kv::ColdTotals
  std::optional<Instant> middles_grow_until_;     // see wants_middles()
  std::uint64_t lookups_ = 0;
  Situation situation_;
  Pass cooling_;
  Pass moving_;  // for Cooler::collect_misplaced()
  result::ColdFilesTidied tidied_;
  DiskBrake brake_;
  Instant tidy_at_;  // Instant::max() while that job is under way
  Instant scan_at_;
  std::string failure_;  // of the last batch that was to free memory
  Instant failed_at_;
  // Writes that got their memory budget during that failure may be under way until then.
  Instant failure_matters_until_;
  bool is_braked_ = false;
  bool is_last_resort_ = false;  // the memory has no room for another entry
  bool has_cold_values_ = false;
  bool holds_entries_ = false;
  bool wishes_snapshot_ = false;
};

}  // namespace holdfast::replica
