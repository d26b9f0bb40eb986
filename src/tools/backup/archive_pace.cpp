#include "tools/backup/archive_pace.hpp"

#include <algorithm>

#include "tools/backup/archive_format.hpp"
#include "tools/bucket/path.hpp"

namespace holdfast::tools {

ArchivePace ArchivePace::of(const ArchiveOptions& options) {
  using namespace std::chrono_literals;
  constexpr ArchivePace kOfFolder{.busy_bytes = 256 << 10,
                                  .poll_pause = 100ms,
                                  .sync_interval = 0s,
                                  .idle_interval = 0s,
                                  .check_interval = 1s,
                                  .prune_interval = 1min,
                                  .full_pause_max = 1s};
  // Each request to a bucket costs money, and a write or a listing costs more than a read.
  constexpr ArchivePace kOfBucket{.busy_bytes = 2 << 20,
                                  .poll_pause = 1s,
                                  .sync_interval = 0s,
                                  .idle_interval = kIdleSaveInterval,
                                  .check_interval = 5s,
                                  .prune_interval = 10min,
                                  .full_pause_max = 30s};
  ArchivePace pace = bucket::is_url(options.dir) ? kOfBucket : kOfFolder;
  const Duration interval = options.sync_interval.value_or(pace.poll_pause);
  if (interval <= pace.poll_pause) {
    pace.poll_pause = interval;
  } else {
    pace.sync_interval = interval;
    pace.idle_interval = std::max(pace.idle_interval, interval);
  }
  return pace;
}

bool SaveRounds::is_due(const Poll& poll) const {
  const std::lock_guard lock(mutex_);
  // An idle save begins no round, because that would make a shard that has just saved save again.
  if (poll.asked_at >= poll.saved_as_of + pace_.idle_interval) return true;
  return poll.saved_as_of < round_at_ || begins_round(poll);
}

void SaveRounds::note_saved(const Poll& poll, Instant now) {
  const std::lock_guard lock(mutex_);
  if (begins_round(poll)) round_at_ = std::max(round_at_, poll.asked_at);
  if (poll.has_entries) entries_saved_at_ = now;
}

bool SaveRounds::begins_round(const Poll& poll) const {
  if (poll.is_urgent) return true;
  if (entries_saved_at_ >= round_at_) return poll.asked_at >= round_at_ + pace_.sync_interval;
  return poll.has_entries;
}

}  // namespace holdfast::tools
