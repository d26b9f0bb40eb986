#include "tools/backup/base_fetcher.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tools/backup/backup_upload.hpp"
#include "tools/backup/replay.hpp"
#include "tools/bucket/bucket_disk.hpp"
#include "tools/common/terminal.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {

bool BaseFetcher::step() {
  if (!archive_.has_base() && try_add_first_state()) return true;
  const std::uint64_t archived = archive_.head().last.value();
  if (shared_.archived.exchange(archived) != archived && awaits_log())
    shared_.progress_until = environment_.now();
  if (task_ && task_->is_done() && !take_result()) return true;
  if (task_) return false;
  if (fetched_) return try_add();
  if (archive_.needs_base() && environment_.now() >= not_before_) start();
  return false;
}

void BaseFetcher::abandon() {
  if (task_ || fetched_) put_off();
}

void BaseFetcher::hurry() {
  not_before_ = {};
  retry_pause_ = kRetryMin;
}

// The other task sets the id first, so a new time never appears with an old id.
BaseProgress BaseFetcher::progress() const {
  const Instant until = shared_.progress_until;
  return {shared_.attempt_id, until, last_failure_};
}

void BaseFetcher::start() {
  archive_.end_log_file();  // so that the log before the backup can be removed as whole files
  const std::uint64_t id = archive_.head().cluster;
  client::Group group = cluster_.group();
  if (group.cluster() == 0) group.pin(id);  // accept only the archive's own cluster
  task_ = environment_.spawn([this, group, id](Environment& own) {
    own.note_progress = [this, &own,
                         attempt_id = 1 + own.random() % UINT32_MAX](Duration next_step) {
      shared_.attempt_id = attempt_id;
      shared_.progress_until = own.now() + next_step;
    };
    Cluster cluster(own, group, cluster_.access());
    fetch(own, cluster, id);
    own.note_progress({});
  });
}

void BaseFetcher::put_off() {
  task_.reset();
  fetched_.reset();
  draft_.reset();
  shared_.awaited = 0;
  shared_.progress_until = std::min(shared_.progress_until.load(), environment_.now());
  not_before_ = environment_.now() + retry_pause_;
  retry_pause_ = std::min(2 * retry_pause_, kRetryMax);
}

// The body of `task_`, which fetches one base backup. A backup must not be ahead of the archived
// log. So an upload to a bucket is completed only once the log has the backup's last entry.
void BaseFetcher::fetch(Environment& own, Cluster& cluster, std::uint64_t cluster_id) {
  const auto check = [&](const BackupSummary& backup) {
    if (backup.file.meta.membership.cluster != cluster_id)
      throw Failure("the snapshot belongs to another cluster");
    shared_.awaited = backup.file.meta.last.index.value();
  };
  if (bucket::is_url(archive_.dir())) {
    bucket::session_of(own).patience.waits_for_room = false;
    fetched_ = upload_base(own, cluster, archive_.dir(), [&](const BackupSummary& backup) {
      check(backup);
      while (shared_.archived < shared_.awaited) own.pause(std::chrono::milliseconds(100));
    });
    return;
  }
  DraftedBackup backup = fetch_backup(own, cluster, [this] { return archive_.draft_base(); });
  check(backup.summary);
  fetched_ = std::move(backup.summary);
  draft_.emplace(std::move(backup.draft));
}

// Returns whether the task has fetched a backup.
bool BaseFetcher::take_result() {
  try {
    std::exchange(task_, nullptr)->join();
    return true;
  } catch (const TooNew&) {
    throw;
  } catch (const Failure& failure) {
    environment_.notice(label_of(cluster_) +
                        fmt::format("no base backup was made (next attempt in {}): {}",
                                    time_as_text(retry_pause_), failure.what()));
    put_off();
    last_failure_ = failure.what();
    return false;
  }
}

// Builds a new shard's first base backup by replaying its archived log, from entry 1 until the
// shard joins the store. Returns whether it added the backup.
//
// Fetching a snapshot instead would leave a gap. The shard would own slots before it has a base
// backup, and the store could not be restored to a time in between.
bool BaseFetcher::try_add_first_state() {
  if (!archive_.head().last || !archive_.has_only_whole_log()) return false;
  const Archive log = archive_.read();
  if (log.first_entry() != Index(1)) return false;
  Replay replay(kv::StateMachine(), {}, archive_.dir());
  const auto has_joined = [&] { return replay.state().shards().catalog_version > 0; };
  const auto apply = [&](const ArchivedEntry& next) {
    replay.apply(next.entry, nullptr);
    return !has_joined();
  };
  try {
    log.read(Index(1), apply, [](const Damage& error) { throw error; });
  } catch (const TooNew&) {
    return false;  // a snapshot is fetched instead
  }
  if (!has_joined()) return false;
  storage::SnapshotDraft draft = archive_.draft_base("first-base");
  replay.save(draft, environment_.random());
  archive_.add_base(draft, or_throw(read_backup(draft.file(), draft.path())));
  return true;
}

// Adds the fetched base backup to the archive. Returns false if the backup is still ahead of the
// archived log.
bool BaseFetcher::try_add() {
  const BackupSummary& backup = *fetched_;
  const Index last = backup.file.meta.last.index;
  if (last > archive_.head().last) return false;
  if (draft_) {
    archive_.add_base(*draft_, backup);
  } else {
    archive_.note_base(backup);
  }
  environment_.notice(label_of(cluster_) +
                      fmt::format("made a base backup of {} keys, {} bytes, up to entry {}",
                                  backup.state.keys, backup.file_bytes, last.value()));
  fetched_.reset();
  draft_.reset();
  retry_pause_ = kRetryMin;
  last_failure_.clear();
  report_saved(environment_, cluster_);
  return true;
}

}  // namespace holdfast::tools
