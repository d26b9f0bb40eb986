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
void BackupWatch::entries_asked(Index first) {
  const raft::Core& core = node_.raft();
  const bool is_current = node_.link == frontend::Link::kUp && node_.replica.is_current();
  if (!is_current || !first || first.prev() > core.log().last_index()) return;
  const Mark present{core.commit_index(), node_.unix_ms()};
  if (first > present.index) awaited_ = present;
  if (first <= awaited_.index) return;
  adopt(0, {first.prev(), std::exchange(awaited_, present).unix_ms});
}

void BackupWatch::adopt(std::uint64_t saved_ms, Mark archived) {
  const std::uint64_t latest_ms = node_.unix_ms() + kBackupAheadMsMax;
  if (saved_ms <= latest_ms && (saved_ms > saved_ms_ || (saved_ms_ > latest_ms && saved_ms != 0)))
    saved_ms_ = saved_ms;
  if (archived.unix_ms == 0 || archived.unix_ms > latest_ms) return;
  if (archived.unix_ms > archived_.unix_ms || archived_.unix_ms > latest_ms) archived_ = archived;
}

void BackupWatch::read_record() {
  std::istringstream in(node_.environment.backup_record());
  std::uint64_t cluster = 0;
  std::uint64_t saved_ms = 0;
  std::uint64_t archived_ms = 0;
  std::uint64_t index = 0;
  if (in >> cluster >> saved_ms >> archived_ms >> index && cluster == node_.peers.cluster())
    adopt(saved_ms, {Index(index), archived_ms});
}

void BackupWatch::exchange() {
  if (node_.peers.cluster() == 0) return;
  if (!std::exchange(has_read_record_, true)) read_record();
  for (const PeerReport& report : node_.reports | std::views::values) {
    const auto told = health::decode_facts(report.health.view());
    if (!told) continue;
    const health::BackupFacts& theirs = told->backups;
    adopt(theirs.saved_unix_ms, {Index(theirs.archived_index), theirs.archived_unix_ms});
  }
  const bool is_kept = saved_ms_ == kept_saved_ms_ &&
                       archived_.unix_ms / kArchiveRecordMs == kept_archived_ms_ / kArchiveRecordMs;
  if (is_kept) return;
  kept_saved_ms_ = saved_ms_;
  kept_archived_ms_ = archived_.unix_ms;
  node_.environment.keep_backup_record(fmt::format("{} {} {} {}", node_.peers.cluster(), saved_ms_,
                                                   archived_.unix_ms, archived_.index.value()));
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
          .lag_seconds = seconds_since(archived_.unix_ms),
          .lag_max_seconds = seconds_in(node_.options.archive_lag_max)};
}

}  // namespace holdfast::node
