#include "replica/cold/cooling_planner.hpp"

#include <algorithm>
#include <utility>

#include "kv/core/common_replies.hpp"

namespace holdfast::replica {
namespace {

constexpr std::size_t kBatchesUnderWayMax = 4;
constexpr int kHurriedStepsMax = 4;  // in one turn
constexpr Duration kPauseAfterCoolingPass = std::chrono::milliseconds(10);
constexpr Duration kPauseAfterMovingStep = std::chrono::milliseconds(1);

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

std::uint64_t CoolingPlanner::loading_bytes_max(const TieringConfig& config,
                                                std::uint64_t maxmemory) {
  if (maxmemory == 0) return config.loading_bytes_max;
  return std::min(config.loading_bytes_max, maxmemory - maxmemory / 4);
}

bool CoolingPlanner::is_eager() const {
  return config_.tiering.eagerness != TieringConfig::Eagerness::kUnderPressure;
}

void CoolingPlanner::set_memory(const MemoryLimits& limits,
                                const std::function<std::uint64_t()>& heap_bytes) {
  maxmemory_ = limits.maxmemory;
  heap_bytes_max_ = limits.heap_bytes_max;
  if (maxmemory_ != 0 && is_active())
    heap_bytes_ = std::max(heap_bytes(), machine_.memory() + buffer_bytes());
}

std::uint64_t CoolingPlanner::buffer_bytes() const {
  if (loaded_ == nullptr) return 0;
  return loaded_->bytes() + cooling_.batch.bytes + cooling_.bytes_under_way +
         moving_.bytes_under_way;
}

std::uint64_t CoolingPlanner::batch_bytes() const {
  constexpr std::uint64_t kBatchBytesMin = 16 << 10;
  if (maxmemory_ == 0) return config_.tiering.batch_bytes;
  return std::min(config_.tiering.batch_bytes, std::max(maxmemory_ / 64, kBatchBytesMin));
}

std::uint64_t CoolingPlanner::ahead_bytes() const {
  constexpr std::uint64_t kAheadBytesMin = 512 << 10;
  if (maxmemory_ == 0) return config_.tiering.ahead_bytes;
  return std::min(config_.tiering.ahead_bytes, std::max(maxmemory_ / 64, kAheadBytesMin));
}

// A batch under way counts twice, because it frees both its records and their values.
bool CoolingPlanner::wants_cooling() const {
  const bool is_short =
      maxmemory_ != 0 && heap_bytes_ > target_bytes() + 2 * cooling_.bytes_under_way;
  return !cooling_.batch.items.empty() ||
         ((is_short || is_eager()) && machine_.cooler().has_candidates());
}

bool CoolingPlanner::may_warm() const {
  return has_cold_values_ && machine_.cold_totals().misplaced_memory > 0 &&
         (maxmemory_ == 0 || heap_bytes_ < maxmemory_);
}

// A new pass waits for the batches of the last one, because it would collect their values again.
bool CoolingPlanner::may_step(const Pass& pass) {
  return pass.batches_under_way < (pass.is_running ? kBatchesUnderWayMax : 1);
}

void CoolingPlanner::step(Instant now, const Situation& situation) {
  holds_entries_ = false;
  situation_ = situation;
  const kv::ColdTotals totals = machine_.cold_totals();
  has_cold_values_ = loaded_ != nullptr && totals.keys > 0;
  if (!is_active()) return;
  if (!can_cool()) failure_matters_until_ = now + config_.request_timeout;
  limit_loaded_values(totals.coolable_memory);
  counts_at_step_ = loaded_->counts();
  const bool has_coolable = totals.coolable_memory > maxmemory_ / 32;
  // A node that can't cool goes on as long as its process has memory, because it may reach
  // deletions that help.
  if (situation.are_files_lost || !can_cool())
    holds_entries_ = has_coolable && heap_bytes_max_ != 0 && heap_bytes_ > heap_bytes_max_;
  if (situation.are_files_lost) return;
  if (now >= tidy_at_) {
    tidy_at_ = Instant::max();
    output_.snapshot_jobs.emplace_back(job::TidyColdFiles{
        config_.tiering.scanned_bytes, situation.is_disk_full, !situation.may_need_snapshot});
  }
  if (!situation.has_keys) return;
  cool(now);
  move_misplaced(now);
  if (!can_cool() || !(cooling_.batches_under_way > 0 || wants_cooling())) return;
  holds_entries_ = is_at_once() || (maxmemory_ != 0 && heap_bytes_ > maxmemory_ && has_coolable);
}

// The loaded copies share their room with the values that could be cooled:
// - Frequent copies may displace those values, up to a share of the room between 1/2 and 7/8. The
//   share grows when copies become frequent, and shrinks when values are cooled.
// - Recent copies get only memory that nothing else uses.
// Each kind gets at least 1/32 of maxmemory.
void CoolingPlanner::limit_loaded_values(std::uint64_t coolable) {
  constexpr std::uint64_t kWithoutLimitBytes = 32 << 20;
  if (is_eager()) return loaded_->begin_turn({});
  if (!has_cold_values_ && loaded_->bytes() == 0) return;
  if (maxmemory_ == 0) return loaded_->begin_turn({kWithoutLimitBytes, kWithoutLimitBytes, 0});
  const auto less = [](std::uint64_t all, std::uint64_t part) { return all - std::min(all, part); };
  const std::uint64_t least = maxmemory_ / 32;
  const std::uint64_t copies = loaded_->bytes();
  const std::uint64_t room = less(target_bytes() + coolable + copies, heap_bytes_ + least);
  const std::uint64_t unused = less(room, coolable);
  frequent_share_ += loaded_->counts().promoted_bytes - counts_at_step_.promoted_bytes;
  frequent_share_ = std::clamp(frequent_share_, room / 2, room - room / 8);
  loaded_->begin_turn({.recent_bytes = std::max(least, less(unused, loaded_->frequent_bytes())),
                       .frequent_bytes = std::max({frequent_share_, unused, least}),
                       .used_twice_bytes = std::max(room / 4, unused)});
  heap_bytes_ = less(heap_bytes_, copies - loaded_->bytes());
}

void CoolingPlanner::cool(Instant now) {
  if (now < cooling_.next_step || !may_step(cooling_) || !wants_cooling()) return;
  const kv::CoolingChoice eager{
      .weight_min = 0, .spares_used = false, .sparing_seed = sparing_seed_};
  // Other values must go if the heap would be nearly full even without those that have arrived.
  const std::uint64_t nearly_full = maxmemory_ - maxmemory_ / 32;
  const kv::CoolingChoice usual{.arrived_bytes_min =
                                    heap_bytes_ - std::min(heap_bytes_, nearly_full)};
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
    moving_.has_written = false;
  }
  const bool hurries = tidied_.is_behind && !may_warm();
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
      job::WriteColdValues{std::exchange(pass.batch, {}), empties_files});
}

void CoolingPlanner::on(Instant now, result::ColdValuesWritten& written) {
  Pass& pass = written.job.empties_files ? moving_ : cooling_;
  --pass.batches_under_way;
  pass.bytes_under_way -= written.job.batch.bytes;
  tidied_.files = std::max<std::size_t>(tidied_.files, 1);
  if (!written.failure) {
    pass.has_written |= !std::ranges::all_of(
        written.job.batch.items, [](const auto& item) { return item.read_failure.has_value(); });
    if (!written.job.empties_files) {
      failure_.clear();
      frequent_share_ -= std::min(frequent_share_, written.job.batch.bytes / 2);
    }
    return machine_.cooler().finish(written.job.batch);
  }
  pass.next_step = now + config_.tiering.tidy_interval;
  if (written.job.empties_files || !std::exchange(failure_, *written.failure).empty()) return;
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

// A snapshot is worth its cost if it frees more than it writes.
void CoolingPlanner::on(Instant now, result::ColdFilesTidied& tidied) {
  std::ranges::move(tidied.warnings, std::back_inserter(output_.warnings));
  tidied_ = std::move(tidied);
  tidy_at_ = std::min(tidy_at_, now + config_.tiering.tidy_interval);
  const std::uint64_t kept = tidied_.bytes_kept_by_snapshot;
  const bool is_last = kept > 0 && machine_.cold_totals().keys == 0;
  const std::uint64_t kept_max =
      situation_.is_disk_full || is_last
          ? 0
          : std::max<std::uint64_t>(machine_.state_bytes(), config_.tiering.file_bytes / 8);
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
  status.files = tidied_.files;
  status.file_bytes = tidied_.bytes;
  status.lookups = lookups_;
  if (loaded_ != nullptr) status.loads = loaded_->counts();
  status.data_bytes = machine_.footprint_on_disk();
  status.data_bytes_max = machine_.tiering().disk_bytes_max();
}

}  // namespace holdfast::replica
