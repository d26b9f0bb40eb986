#include "tools/backup/archive_health.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "replica/core/snapshot_jobs.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {
namespace {

// A working task confirms its log more often than this, unless its requests are slow.
constexpr Duration kRecentTime = std::chrono::seconds(3);
// The archiver warns after this long without a restorable moment. A failover takes less.
constexpr Duration kTimeBeforeWarning = std::chrono::seconds(10);
// A shard that has a base backup uses this id while it waits for that of another shard.
constexpr std::uint64_t kAttemptOfAnotherShard = 1;

// Returns the predicate of a sentence, or "" if the log can restore a recent moment.
std::string obstacle_in(const LogStanding& log, Instant now) {
  if (log.has_base()) return log.current_at < now - kRecentTime ? "lacks the newest entries" : "";
  return log.base_failure.empty() ? "lacks a base backup"
                                  : "lacks a base backup: " + log.base_failure;
}

}  // namespace

void StoreHealth::expect(const std::set<ShardId>& shards) {
  const std::lock_guard lock(mutex_);
  std::erase_if(logs_, [&](const auto& log) { return !shards.contains(log.first); });
  for (const ShardId shard : shards) logs_.try_emplace(shard);
}

void StoreHealth::note(ShardId shard, const LogStanding& standing) {
  const std::lock_guard lock(mutex_);
  if (const auto found = logs_.find(shard); found != logs_.end()) found->second = standing;
}

void StoreHealth::note_loss(const std::string& cause) {
  const std::lock_guard lock(mutex_);
  for (LogStanding& log : logs_ | std::views::values)
    log = {.on_time_at = log.on_time_at, .base_failure = cause};
}

ArchiveVerdict StoreHealth::verdict(Instant now) const {
  const std::lock_guard lock(mutex_);
  if (logs_.empty()) return {.obstacles = "the shards of the store are not known"};
  ArchiveVerdict verdict{.restorable_at = Instant::max()};
  Instant common_from = Instant::min();
  Instant common_until = Instant::max();
  std::vector<std::string> obstacles;
  for (const auto& [shard, log] : logs_) {
    common_from = std::max(common_from, log.based_at);
    common_until = std::min(common_until, log.saved_as_of);
    verdict.restorable_at = std::min(verdict.restorable_at, log.current_at);
    verdict.on_time_at = std::min(verdict.on_time_at, log.on_time_at);
    verdict.base_progress_at = std::max(verdict.base_progress_at, log.base_progress_at);
    const std::string obstacle = obstacle_in(log, now);
    if (obstacle.empty()) continue;
    obstacles.push_back(logs_.size() == 1
                            ? fmt::format("it {}", obstacle)
                            : fmt::format("the log of shard {} {}", shard.value(), obstacle));
  }
  verdict.has_bases = common_from != Instant::max();
  if (common_from > common_until) verdict.restorable_at = Instant::min();
  verdict.obstacles = obstacles.empty() ? "its logs have no common moment yet"
                                        : fmt::to_string(fmt::join(obstacles, "; "));
  return verdict;
}

LogHealth::LogHealth(Environment& environment, StoreHealth& store, ShardId shard)
    : environment_(environment),
      store_(store),
      shard_(shard),
      standing_{.on_time_at = environment.now()},
      told_(store.verdict(environment.now())),
      looked_at_(environment.now()) {
  publish();
}

void LogHealth::note_base() {
  looked_at_ = environment_.now();
  if (standing_.has_base()) return;
  standing_.based_at = standing_.on_time_at = looked_at_;
  attempts_ = 0;
  publish();
}

void LogHealth::note_missing_base(BaseProgress progress) {
  const Instant now = environment_.now();
  standing_.based_at = Instant::max();
  standing_.base_failure = std::move(progress.last_failure);
  if (progress.until >= std::exchange(looked_at_, now)) {
    has_progressed_ = true;
    if (std::exchange(attempt_id_, progress.attempt_id) != progress.attempt_id) ++attempts_;
    if (attempts_ <= replica::kExcusedBaseAttempts)
      standing_.base_progress_at = standing_.on_time_at = std::min(now, progress.until);
  }
  publish();
}

void LogHealth::note_advance() {
  if (standing_.has_base()) standing_.on_time_at = environment_.now();
  publish();
}

void LogHealth::note_current() {
  standing_.current_at = environment_.now();
  note_advance();
}

void LogHealth::note_saved_as_of(Instant time) {
  standing_.saved_as_of = time;
  note_current();
}

// If requests are slow, the verdict may never be recent when this task looks. So it also suffices
// that all shards were confirmed again since the last look.
std::optional<std::uint64_t> LogHealth::take_objection() {
  const Instant now = environment_.now();
  const ArchiveVerdict before = std::exchange(told_, store_.verdict(now));
  const bool has_progressed = std::exchange(has_progressed_, false);
  if (!standing_.has_base()) return has_progressed ? attempt_id_ : 0;
  if (told_.restorable_at > std::min(before.restorable_at, now - kRecentTime)) return std::nullopt;
  if (told_.has_bases || told_.base_progress_at <= before.base_progress_at) return 0;
  // The nodes count each new id as an attempt, so this shard keeps its own last one.
  return std::max(attempt_id_, kAttemptOfAnotherShard);
}

HealthReporter::HealthReporter(Environment& environment, const StoreHealth& store,
                               ArchiveOptions options)
    : environment_(environment),
      store_(store),
      options_(std::move(options)),
      restorable_at_(environment.now()) {}

void HealthReporter::report() {
  const Instant now = environment_.now();
  const ArchiveVerdict verdict = store_.verdict(now);
  if (options_.stall_max && verdict.on_time_at < now - *options_.stall_max) {
    throw Failure(fmt::format("the archive has not advanced for {} (--max-stall): {}",
                              time_as_text(*options_.stall_max), verdict.obstacles));
  }
  if (verdict.restorable_at > restorable_at_) {
    restorable_at_ = verdict.restorable_at;
    if (options_.when_working) std::exchange(options_.when_working, nullptr)();
    if (std::exchange(has_warned_, false))
      environment_.notice("a recent moment can be restored from " + options_.dir);
  } else if (now - restorable_at_ > kTimeBeforeWarning && !std::exchange(has_warned_, true)) {
    environment_.notice(fmt::format("warning: no recent moment can be restored from {}: {}",
                                    options_.dir, verdict.obstacles));
  }
}

}  // namespace holdfast::tools
