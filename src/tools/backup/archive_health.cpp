#include "tools/backup/archive_health.hpp"

#include <algorithm>
#include <utility>

#include "replica/core/snapshot_jobs.hpp"

namespace holdfast::tools {

void ArchiveHealth::note_base(Instant now) {
  if (!has_base()) restorable_.from = on_time_at_ = now;
  looked_at_ = now;
  attempts_ = attempt_id_ = 0;
}

void ArchiveHealth::note_missing_base(Instant now, BaseProgress progress) {
  restorable_.from = Instant::max();
  if (progress.until < std::exchange(looked_at_, now)) return;
  has_progressed_ = true;
  if (std::exchange(attempt_id_, progress.attempt_id) != progress.attempt_id) ++attempts_;
  if (attempts_ <= replica::kExcusedBaseAttempts) on_time_at_ = std::min(now, progress.until);
}

void ArchiveHealth::note_advance(Instant now) {
  if (has_base()) on_time_at_ = now;
}

void ArchiveHealth::note_saved_as_of(Instant time) {
  restorable_.until = time;
}

std::uint64_t ArchiveHealth::take_progressing_attempt() {
  return std::exchange(has_progressed_, false) ? attempt_id_ : 0;
}

}  // namespace holdfast::tools
