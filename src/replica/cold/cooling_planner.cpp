#include "replica/cold/cooling_planner.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/integer.hpp"
#include "kv/core/common_replies.hpp"

namespace holdfast::replica {
namespace {

constexpr std::size_t kBatchesUnderWayMax = 4;
constexpr int kHurriedStepsMax = 4;  // in one turn
constexpr int kHurriedTidies = 20;   // in one TieringConfig::tidy_interval
constexpr Duration kPauseAfterCoolingPass = std::chrono::milliseconds(10);
constexpr Duration kPauseAfterMovingStep = std::chrono::milliseconds(1);

// The memory that a node may use while it cools no values.
std::uint64_t last_bytes_of(const MemoryLimits& limits) {
  return limits.heap_bytes_max != 0 ? limits.heap_bytes_max : 2 * limits.maxmemory;
}

// Halfway from maxmemory to that. The memory above maxmemory is for writes that are in the log.
std::uint64_t overfull_bytes_of(const MemoryLimits& limits) {
  return std::midpoint(limits.maxmemory, last_bytes_of(limits));
}

}  // namespace

CoolingPlanner::CoolingPlanner(const Config& config, std::uint64_t nonce, kv::StateMachine& machine,
                               Output& output, std::shared_ptr<kv::LoadedValues> loaded,
                               std::size_t files)
    : config_(config),
      sparing_seed_(nonce | 1),
      machine_(machine),
      output_(output),
      loaded_(std::move(loaded)),
      tidied_{.files = files} {}

kv::LoadingMemory CoolingPlanner::loading_memory(const TieringConfig& config,
                                                 const MemoryLimits& limits) {
  const std::uint64_t maxmemory = limits.maxmemory;
  if (maxmemory == 0) return {config.loading_bytes_max, UINT64_MAX};
  // A node stops applying entries only after a request has passed its limit, and must be able to
  // load a snapshot of that state.
  return {std::min(config.loading_bytes_max, maxmemory - maxmemory / 4),
          last_bytes_of(limits) + limits.request_bytes_max};
}

bool CoolingPlanner::is_eager() const {
  return config_.tiering.eagerness != TieringConfig::Eagerness::kUnderPressure;
}

void CoolingPlanner::set_memory(const MemoryLimits& limits,
                                const std::function<std::uint64_t()>& heap_bytes) {
  limits_ = limits;
  if (limits_.maxmemory != 0 && is_active())
    heap_bytes_ = std::max(heap_bytes(), machine_.memory() + buffer_bytes());
}

std::uint64_t CoolingPlanner::buffer_bytes() const {
  if (loaded_ == nullptr) return 0;
  return loaded_->bytes() + cooling_.batch.bytes + cooling_.bytes_under_way +
         moving_.bytes_under_way;
}

std::uint64_t CoolingPlanner::batch_bytes() const {
  constexpr std::uint64_t kBatchBytesMin = 16 << 10;
  if (limits_.maxmemory == 0) return config_.tiering.batch_bytes;
  return std::min(config_.tiering.batch_bytes, std::max(limits_.maxmemory / 64, kBatchBytesMin));
}

std::uint64_t CoolingPlanner::ahead_bytes() const {
  constexpr std::uint64_t kAheadBytesMin = 512 << 10;
  if (limits_.maxmemory == 0) return config_.tiering.ahead_bytes;
  return std::min(config_.tiering.ahead_bytes, std::max(limits_.maxmemory / 64, kAheadBytesMin));
}

// Tests cut tiny parts, whose size differs at each node.
std::uint64_t CoolingPlanner::part_weight() const {
  return is_eager() ? 32 + sparing_seed_ % 256 : collection::kPartWeight;
}

// A batch under way counts twice, because it frees both its records and their values.
bool CoolingPlanner::wants_any_values() const {
  return is_eager() ||
         (limits_.maxmemory != 0 && heap_bytes_ > target_bytes() + 2 * cooling_.bytes_under_way);
}

// The middles of long values go before the memory is short, because each snapshot would write them.
// Once they have begun to go, the backlog is likely to grow further, so even less of it stays.
bool CoolingPlanner::wants_middles() const {
  constexpr std::uint64_t kGrowingMiddlesMax = 4 << 20;
  const std::uint64_t kept =
      std::min(limits_.maxmemory / 8, middles_grow_until_ ? kGrowingMiddlesMax : UINT64_MAX);
  return limits_.maxmemory != 0 && middle_weight_ > kept + cooling_.bytes_under_way;
}

bool CoolingPlanner::wants_cooling() const {
  if (is_braked_) return false;
  if (!cooling_.batch.items.empty()) return true;
  if (wants_any_values())
    return machine_.cooler().has_candidates() || machine_.cooler().has_middles();
  return wants_middles() && machine_.cooler().has_middles();
}

bool CoolingPlanner::may_warm() const {
  return has_cold_values_ && machine_.cold_totals().misplaced_memory > 0 &&
         (limits_.maxmemory == 0 || heap_bytes_ < limits_.maxmemory);
}

// A new pass waits for the batches of the last one, because it would collect their values again.
bool CoolingPlanner::may_step(const Pass& pass) {
  return pass.batches_under_way < (pass.is_running ? kBatchesUnderWayMax : 1);
}

void CoolingPlanner::step(Instant now, const Situation& situation) {
  holds_entries_ = is_braked_ = false;
  situation_ = situation;
  turn_memory_max_.reset();
  const kv::ColdTotals totals = machine_.cold_totals();
  has_cold_values_ = loaded_ != nullptr && totals.keys > 0;
  middle_weight_ = totals.middle_weight;
  if (middles_grow_until_ && now > *middles_grow_until_) middles_grow_until_.reset();
  if (wants_middles()) middles_grow_until_ = now + std::chrono::minutes(1);
  // A batch is tried again after one interval if memory is still short, and fails again then.
  if (cooling_.batches_under_way == 0 && !wants_cooling() &&
      now > failed_at_ + config_.tiering.tidy_interval)
    failure_.clear();
  if (loaded_ == nullptr) return;
  // An inactive node needs this too, or the reads that warmed its last values would end each turn.
  const auto before = std::exchange(counts_at_step_, loaded_->counts());
  frequent_share_ += counts_at_step_.promoted_bytes - before.promoted_bytes;
  if (!is_active()) return;
  if (!can_cool()) failure_matters_until_ = now + config_.request_timeout;
  machine_.cooler().set_part_weight(part_weight());
  limit_loaded_values(totals.coolable_memory);
  if (limits_.maxmemory != 0 && heap_bytes_ > limits_.maxmemory)
    turn_memory_max_ = machine_.memory() + batch_bytes();
  brake_.set_needs(situation.disk_bytes, situation.snapshot_bytes,
                   cooling_.bytes_under_way + moving_.bytes_under_way);
  if (!situation.are_files_lost) {
    const bool is_last_resort = limits_.maxmemory != 0 && heap_bytes_ > last_bytes_of(limits_);
    if (!std::exchange(is_last_resort_, is_last_resort) && is_last_resort) cooling_.next_step = now;
    is_braked_ = brake_.is_on() && wants_cooling() && !is_last_resort;
    tidy(now);
    if (!situation.has_keys) return;
    cool(now);
    move_misplaced(now);
  }
  holds_entries_ = must_hold_entries(totals.coolable_memory > limits_.maxmemory / 32);
}

bool CoolingPlanner::must_hold_entries(bool has_coolable) const {
  const auto exceeds = [&](std::uint64_t bytes) {
    return has_coolable && bytes != 0 && heap_bytes_ > bytes;
  };
  // A node that can't cool goes on as long as its process has memory, because it may reach
  // deletions that help.
  if (situation_.are_files_lost || !can_cool()) return exceeds(limits_.heap_bytes_max);
  // The brake may wait for a snapshot, which can begin only between two entries.
  if (is_braked_) {
    return !situation_.is_disk_full && !machine_.is_inside_entry() &&
           exceeds(overfull_bytes_of(limits_));
  }
  if (cooling_.batches_under_way == 0 && !wants_cooling()) return false;
  return is_at_once() || exceeds(limits_.maxmemory);
}

// While the disk is tight, each step towards free space must follow the last one at once.
void CoolingPlanner::tidy(Instant now) {
  const Duration interval = config_.tiering.tidy_interval;
  if (tidy_at_ == Instant::max()) return;
  if (brake_.is_tight() && (is_braked_ || cooling_.batches_under_way > 0))
    tidy_at_ = std::min(tidy_at_, now + interval / kHurriedTidies);
  if (now < tidy_at_) return;
  tidy_at_ = Instant::max();
  const bool scans = now >= scan_at_;
  if (scans) scan_at_ = now + interval;
  output_.snapshot_jobs.emplace_back(job::TidyColdFiles{
      .scanned_bytes = scans ? std::optional(config_.tiering.scanned_bytes) : std::nullopt,
      .is_disk_full = situation_.is_disk_full,
      .drops_spare_files = !situation_.may_need_snapshot,
      .is_replaying = situation_.is_replaying,
      .is_disk_tight = brake_.is_tight(),
      .kept_free_bytes = brake_.kept_free_bytes()});
}

bool CoolingPlanner::is_behind() const {
  const std::uint64_t maxmemory = limits_.maxmemory;
  return maxmemory != 0 && heap_bytes_ > maxmemory - maxmemory / 16 &&
         machine_.cold_totals().coolable_memory > maxmemory / 32;
}

ColdPressure CoolingPlanner::pressure() const {
  if (!is_active() || limits_.maxmemory == 0) return ColdPressure::kNone;
  if (can_cool() && !situation_.is_disk_full)
    return is_braked_ ? ColdPressure::kBehind : ColdPressure::kNone;
  const bool is_full =
      machine_.memory() > limits_.maxmemory || heap_bytes_ > overfull_bytes_of(limits_);
  return is_full ? ColdPressure::kExhausted : ColdPressure::kFailing;
}

// A value's work exceeds its bytes, so this also keeps the window below 1/16 of the memory.
std::uint64_t CoolingPlanner::window_work() const {
  const std::uint64_t work = config_.tiering.window_work;
  return limits_.maxmemory == 0 ? work : std::min(work, limits_.maxmemory / 16 + 1);
}

std::uint64_t CoolingPlanner::claimed_disk_bytes() const {
  if (tidied_.bytes == 0) return 0;
  return tidied_.bytes + tidied_.bytes / 8 + brake_.kept_free_bytes() +
         2 * brake_.work_space_bytes();
}

// The loaded copies share their room with the values that could be cooled:
// - Frequent copies may displace those values, up to a share of the room between 1/2 and 7/8. The
//   share grows when copies become frequent, and shrinks when values are cooled.
// - Recent copies get only memory that nothing else uses. Copies that are held or being read count
//   as such a use.
// Each kind gets at least 1/32 of maxmemory.
void CoolingPlanner::limit_loaded_values(std::uint64_t coolable) {
  constexpr std::uint64_t kWithoutLimitBytes = 32 << 20;
  if (is_eager())
    return loaded_->begin_turn({.ahead_bytes = 2 * part_weight(), .part_weight = part_weight()});
  if (!has_cold_values_ && loaded_->bytes() == 0) return;
  if (limits_.maxmemory == 0)
    return loaded_->begin_turn({kWithoutLimitBytes, kWithoutLimitBytes, 0, ahead_bytes()});
  const std::uint64_t least = limits_.maxmemory / 32;
  const std::uint64_t copies = loaded_->bytes();
  const std::uint64_t room = minus_or_zero(target_bytes() + coolable + copies, heap_bytes_ + least);
  const std::uint64_t unused = minus_or_zero(room, coolable);
  frequent_share_ = std::clamp(frequent_share_, room / 2, room - room / 8);
  loaded_->begin_turn(
      {.recent_bytes = std::max(least, minus_or_zero(unused, copies - loaded_->recent_bytes())),
       .frequent_bytes = std::max({frequent_share_, unused, least}),
       .used_twice_bytes = std::max(room / 4, unused),
       .ahead_bytes = ahead_bytes()});
  heap_bytes_ = minus_or_zero(heap_bytes_, copies - loaded_->bytes());
}

void CoolingPlanner::cool(Instant now) {
  if (now < cooling_.next_step || !may_step(cooling_) || !wants_cooling()) return;
  const kv::CoolingChoice eager{
      .weight_min = 0, .spares_used = false, .sparing_seed = sparing_seed_};
  // Other values must go if the heap would be nearly full even without those that have arrived.
  const std::uint64_t nearly_full = limits_.maxmemory - limits_.maxmemory / 32;
  const kv::CoolingChoice usual{.arrived_bytes_min = minus_or_zero(heap_bytes_, nearly_full),
                                .only_middles = !wants_any_values()};
  const bool has_ended =
      machine_.cooler().collect_unused(is_eager() ? eager : usual, batch_bytes(), cooling_.batch);
  cooling_.is_running = !has_ended;
  if (has_ended && !is_at_once()) cooling_.next_step = now + kPauseAfterCoolingPass;
  if (has_ended || cooling_.batch.bytes >= batch_bytes()) send(cooling_, false);
}

// A damaged value stays in its file, so a pass may achieve nothing. The pause after such a pass
// keeps it from taking much of the node's time.
//
// While compaction is behind, it gets twice as much of the disk as cooling does. That slows the
// writes, which wait for cooling, to the rate at which their garbage is removed.
void CoolingPlanner::move_misplaced(Instant now) {
  if (now < moving_.next_step || !may_step(moving_)) return;
  if (!moving_.is_running) {
    if (!std::exchange(tidied_.has_files_to_empty, false) && !may_warm()) return;
    moving_.began = now;
    moving_.is_in_vain = !std::exchange(moving_.has_written, false);
    moving_.unreadable_before = std::exchange(moving_.unreadable, 0);
  }
  const bool hurries = (tidied_.is_behind || brake_.is_tight()) && !may_warm();
  const std::uint64_t bytes = batch_bytes() * (hurries ? 2 : 1);
  bool has_ended = false;
  for (int steps = hurries ? kHurriedStepsMax : 1; steps > 0 && !has_ended; --steps) {
    has_ended = machine_.cooler().collect_misplaced(may_warm(), bytes, moving_.batch);
    moving_.is_running = !has_ended;
    if (has_ended || moving_.batch.bytes >= bytes) send(moving_, true);
    if (!may_step(moving_)) break;
  }
  const Duration took = std::min<Duration>(now - moving_.began, config_.tiering.tidy_interval);
  const Duration pause = kPauseAfterCoolingPass + (moving_.has_written ? Duration() : took);
  moving_.next_step = now + (has_ended ? pause : kPauseAfterMovingStep);
}

void CoolingPlanner::send(Pass& pass, bool empties_files) {
  if (pass.batch.items.empty()) return;
  ++pass.batches_under_way;
  pass.bytes_under_way += pass.batch.bytes;
  output_.snapshot_jobs.emplace_back(
      job::WriteColdValues{std::exchange(pass.batch, {}), empties_files, is_last_resort_});
}

void CoolingPlanner::on(Instant now, result::ColdValuesWritten& written) {
  Pass& pass = written.job.empties_files ? moving_ : cooling_;
  --pass.batches_under_way;
  pass.bytes_under_way -= written.job.batch.bytes;
  tidied_.files = std::max<std::size_t>(tidied_.files, 1);
  brake_.note_free(written.free_bytes);
  pass.has_failed = written.failure.has_value();
  for (const auto& item : written.job.batch.items) pass.unreadable += item.read_failure ? 1U : 0U;
  if (!written.failure) {
    pass.has_written |= !std::ranges::all_of(
        written.job.batch.items, [](const auto& item) { return item.read_failure.has_value(); });
    pass.is_in_vain &= !pass.has_written;
    if (!written.job.empties_files) {
      failure_.clear();
      frequent_share_ -= std::min(frequent_share_, written.job.batch.bytes / 2);
    }
    return machine_.cooler().finish(written.job.batch);
  }
  machine_.cooler().abandon(written.job.batch);
  pass.next_step = now + config_.tiering.tidy_interval;
  if (written.job.empties_files) return;
  failed_at_ = now;
  if (!std::exchange(failure_, *written.failure).empty()) return;
  output_.errors.push_back("values can't be moved to the disk (" + failure_ +
                           "), so writes get OOM when the memory is full. Check the disk");
}

// The replicas can't name this cause, because only the node that took the write knows it.
void CoolingPlanner::explain_oom(Instant now, kv::Reply& reply) const {
  if (now >= failure_matters_until_) return;
  auto* error = std::get_if<kv::Reply::Error>(&reply.value);
  if (error == nullptr || !error->text.contains(kv::kOutOfMemoryCause)) return;
  error->text += " (values can't be moved to the disk of a node; its log says why)";
}

// A snapshot is worth its cost if it frees more than it writes, or much of what the disk has left.
void CoolingPlanner::on(Instant now, result::ColdFilesTidied& tidied) {
  std::ranges::move(tidied.warnings, std::back_inserter(output_.warnings));
  tidied_ = std::move(tidied);
  if (!tidied_.has_files_to_empty) {
    moving_.unreadable = moving_.unreadable_before = 0;
    moving_.has_written = true;  // the next pass is the first one for its files
    moving_.is_in_vain = false;
  }
  tidy_at_ = std::min(tidy_at_, now + config_.tiering.tidy_interval);
  // Compaction moves only the values of keys, and so may be unable to empty a file.
  const bool is_compacting = tidied_.frees_garbage && !moving_.has_failed && !moving_.is_in_vain;
  brake_.note_tidied(tidied_,
                     is_compacting || tidied_.freeing_bytes > 0 || situation_.is_making_snapshot);
  const std::uint64_t kept = tidied_.bytes_kept_by_snapshot;
  const bool is_last = kept > 0 && machine_.cold_totals().keys == 0;
  const bool is_urgent = situation_.is_disk_full || is_last || (brake_.is_on() && !is_compacting);
  const std::uint64_t worth =
      std::max<std::uint64_t>(machine_.state_bytes(), tidied_.bytes_per_file / 8);
  const std::uint64_t kept_max = is_urgent ? 0 : std::min(worth, brake_.spare_bytes() / 2);
  wishes_snapshot_ = kept > kept_max || tidied_.snapshot_lists_suspect_file;
}

Instant CoolingPlanner::next_deadline() const {
  if (!is_active() || situation_.are_files_lost) return Instant::max();
  Instant next = tidy_at_;
  if (!situation_.has_keys) return next;
  if (may_step(cooling_) && wants_cooling()) next = std::min(next, cooling_.next_step);
  const bool wants_moving = moving_.is_running || tidied_.has_files_to_empty || may_warm();
  if (may_step(moving_) && wants_moving) next = std::min(next, moving_.next_step);
  return next;
}

void CoolingPlanner::describe(TieringStatus& status) const {
  const kv::ColdTotals totals = machine_.cold_totals();
  status.is_on = machine_.tiering().is_on;
  status.keys = totals.keys;
  status.bytes = totals.saved_memory;
  status.hot_bytes = totals.coolable_memory + (loaded_ == nullptr ? 0 : loaded_->bytes());
  status.large_collection_bytes = totals.large_collection_memory;
  status.files = tidied_.files;
  status.file_bytes = tidied_.bytes;
  status.lookups = lookups_;
  if (loaded_ != nullptr) status.loads = loaded_->counts();
  status.data_bytes = machine_.footprint_on_disk();
  status.data_bytes_max = machine_.disk_bytes_max();
  status.cooling_failure = failure_;
  status.is_stalled = is_stalled();
}

}  // namespace holdfast::replica
