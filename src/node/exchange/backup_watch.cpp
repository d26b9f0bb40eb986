#include "node/exchange/backup_watch.hpp"

#include <algorithm>
#include <ranges>
#include <sstream>
#include <utility>

namespace holdfast::node {

namespace {

// Timestamps further in the future than this are ignored. They come from a wrong clock, and would
// hide missed backups until that time.
constexpr std::uint64_t kBackupAheadMsMax = 60'000;
constexpr std::uint64_t kArchiveRecordMs = 10'000;

}  // namespace

// Updates the time up to which the log is archived. Under load, an archiver never catches up with
// the newest entry. So awaited_ sets a fixed goal: the commit index at some time T. When the
// archiver passes that index, the log counts as archived up to T.
void BackupWatch::entries_asked(const replica::EntriesRequest& request) {
  if (request.base_attempt) return note_missing_base(*request.base_attempt);
  const Index first = request.first;
  const raft::Core& core = node_.raft();
  const bool is_current = node_.link == frontend::Link::kUp && node_.replica.is_current();
  if (!is_current || !first || first.prev() > core.log().last_index()) return;
  const Mark present{core.commit_index(), node_.unix_ms()};
  if (request.saved) {
    awaited_ = present;
    return adopt({.on_time_ms = present.unix_ms});
  }
  if (first > present.index) awaited_ = present;
  if (first <= awaited_.index) return;
  adopt(0, {first.prev(), std::exchange(awaited_, present).unix_ms});
}

bool BackupWatch::watches_archive() const {
  return standing_.on_time_ms != 0 && node_.options.archive_lag_max != Duration();
}

// The nodes count the attempts, because an archiver that is restarted forgets its earlier ones.
// Only the wait for the first restorable moment is excused: after that, operators rely on the
// archive, and must learn that it can't restore the present.
void BackupWatch::note_missing_base(std::uint64_t attempt_id) {
  if (!has_read_record_) return;
  if (standing_.on_time_ms == 0) standing_.on_time_ms = node_.unix_ms();
  if (attempt_id == 0 || standing_.base_attempts > replica::kExcusedBaseAttempts) return;
  if (std::exchange(standing_.base_attempt_id, attempt_id) != attempt_id) ++standing_.base_attempts;
  if (archived_.unix_ms == 0 && standing_.base_attempts <= replica::kExcusedBaseAttempts)
    standing_.on_time_ms = std::max(standing_.on_time_ms, node_.unix_ms());
}

void BackupWatch::adopt(Standing standing) {
  const std::uint64_t latest_ms = node_.unix_ms() + kBackupAheadMsMax;
  if (standing.on_time_ms == 0 || standing.on_time_ms > latest_ms) return;
  if (standing > standing_ || standing_.on_time_ms > latest_ms) standing_ = standing;
}

void BackupWatch::adopt(std::uint64_t saved_ms, Mark archived) {
  const std::uint64_t latest_ms = node_.unix_ms() + kBackupAheadMsMax;
  if (saved_ms <= latest_ms && (saved_ms > saved_ms_ || (saved_ms_ > latest_ms && saved_ms != 0)))
    saved_ms_ = saved_ms;
  if (archived.unix_ms == 0 || archived.unix_ms > latest_ms) return;
  if (archived.unix_ms > archived_.unix_ms || archived_.unix_ms > latest_ms) archived_ = archived;
  adopt({.on_time_ms = archived.unix_ms});
}

void BackupWatch::read_record() {
  std::istringstream in(node_.environment.backup_record());
  std::uint64_t cluster = 0;
  std::uint64_t saved_ms = 0;
  std::uint64_t archived_ms = 0;
  std::uint64_t index = 0;
  if (!(in >> cluster >> saved_ms >> archived_ms >> index) || cluster != node_.peers.cluster())
    return;
  adopt(saved_ms, {Index(index), archived_ms});
  Standing kept;  // the record of release 0.6.0 ends before it
  if (in >> kept.on_time_ms >> kept.base_attempts >> kept.base_attempt_id) adopt(kept);
}

void BackupWatch::exchange() {
  if (node_.peers.cluster() == 0) return;
  if (!std::exchange(has_read_record_, true)) read_record();
  for (const PeerReport& report : node_.reports | std::views::values) {
    const auto told = health::decode_facts(report.health.view());
    if (!told) continue;
    const health::BackupFacts& theirs = told->backups;
    adopt(theirs.saved_unix_ms, {Index(theirs.archived_index), theirs.archived_unix_ms});
    adopt({theirs.on_time_unix_ms, theirs.base_attempts, theirs.base_attempt_id});
  }
  const std::array rounded{saved_ms_, archived_.unix_ms / kArchiveRecordMs,
                           standing_.on_time_ms / kArchiveRecordMs, standing_.base_attempts};
  if (std::exchange(kept_, rounded) == rounded) return;
  node_.environment.keep_backup_record(
      fmt::format("{} {} {} {} {} {} {}", node_.peers.cluster(), saved_ms_, archived_.unix_ms,
                  archived_.index.value(), standing_.on_time_ms, standing_.base_attempts,
                  standing_.base_attempt_id));
}

health::BackupFacts BackupWatch::facts() const {
  const auto seconds_since = [now_ms = node_.unix_ms()](std::uint64_t ms) {
    return ms == 0 ? 0 : (now_ms - std::min(now_ms, ms)) / 1000;
  };
  const auto seconds_in = [](Duration time) {
    return static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::seconds>(time).count());
  };
  return {.saved_unix_ms = saved_ms_,
          .age_seconds = seconds_since(saved_ms_),
          .age_max_seconds = seconds_in(node_.options.backup_age_max),
          .archived_unix_ms = archived_.unix_ms,
          .archived_index = archived_.index.value(),
          .lag_seconds =
              seconds_since(archived_.unix_ms != 0 ? archived_.unix_ms : standing_.on_time_ms),
          .lag_max_seconds = seconds_in(node_.options.archive_lag_max),
          .on_time_unix_ms = standing_.on_time_ms,
          .base_attempts = standing_.base_attempts,
          .base_attempt_id = standing_.base_attempt_id};
}

}  // namespace holdfast::node
