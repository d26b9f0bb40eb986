#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <utility>

#include "base/patience.hpp"
#include "tools/backup/archive_writer.hpp"
#include "tools/backup/backup.hpp"
#include "tools/backup/backup_fetch.hpp"
#include "tools/backup/backup_upload.hpp"
#include "tools/backup/entry_source.hpp"
#include "tools/backup/replay.hpp"
#include "tools/backup/shard_archives.hpp"
#include "tools/backup/store_archive.hpp"
#include "tools/bucket/bucket_disk.hpp"
#include "tools/common/terminal.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {

namespace {

using namespace std::chrono_literals;

struct Pace {
  // After a poll that returns fewer bytes than this, the archiver sleeps for `poll_pause`, so that
  // it writes larger batches.
  std::size_t busy_bytes;
  Duration poll_pause;
  Duration prune_interval;
};
constexpr Pace kPaceOfFolder{256 << 10, 100ms, 1min};
constexpr Pace kPaceOfBucket{2 << 20, 1s, 10min};  // each request costs money

constexpr auto kPollPause = 100ms;
constexpr auto kConfirmInterval = 500ms;
constexpr auto kFullDiskPause = 1s;
constexpr auto kWarningInterval = 1h;
constexpr std::uint64_t kClockDifferenceMaxMs = 60'000;
constexpr auto kStopTime = 5s;  // how long a shutdown waits for the last entries
constexpr Duration kBaseRetryMin = 1s;
constexpr Duration kBaseRetryMax = 5min;

// Makes the calling task retry its bucket requests during an outage instead of failing. New entries
// stay in the nodes' logs meanwhile, and are archived afterwards.
void wait_through_outages(Environment& environment, const ArchiveOptions& options,
                          const std::function<bool()>& is_stopping) {
  if (!bucket::is_url(options.dir)) return;
  bucket::session_of(environment).patience = {options.stall_max.value_or(Duration::max()),
                                              is_stopping};
}

std::unique_ptr<ArchiveStore> open_store(Environment& environment, const std::string& dir) {
  return bucket::is_url(dir) ? store_in_bucket(environment, dir)
                             : store_in_folder(environment.disk(), dir);
}

// Fetches base backups in another task, so that the log is archived meanwhile.
class BaseFetcher {
 public:
  BaseFetcher(Environment& environment, Cluster& cluster, ArchiveWriter& archive)
      : environment_(environment), cluster_(cluster), archive_(archive) {}

  // Starts a fetch if one is due, or collects a finished one. Returns true if it has added a base
  // backup to the archive.
  bool step() {
    if (!archive_.has_base() && try_add_first_state()) return true;
    archived_ = archive_.head().last.value();
    if (task_ && task_->is_done()) take_result();
    if (task_) return false;
    if (fetched_) return try_add();
    if (!archive_.needs_base() || environment_.now() < not_before_) return false;
    archive_.end_log_file();  // so that the log before the backup can be removed as whole files
    const std::uint64_t id = archive_.head().cluster;
    client::Group group = cluster_.group();
    if (group.cluster() == 0) group.pin(id);  // accept only the archive's own cluster
    task_ = environment_.spawn([this, group, id](Environment& own) {
      Cluster cluster(own, group, cluster_.access());
      fetch(own, cluster, id);
    });
    return false;
  }

  // Discards a base backup that is being fetched or not yet added, in order to free its disk space.
  void abandon() {
    if (task_ || fetched_) put_off();
  }

 private:
  void put_off() {
    task_.reset();
    fetched_.reset();
    draft_.reset();
    not_before_ = environment_.now() + retry_pause_;
    retry_pause_ = std::min(2 * retry_pause_, kBaseRetryMax);
  }

  // The body of `task_`, which fetches one base backup. A backup must not be ahead of the archived
  // log. So an upload to a bucket is completed only once the log has the backup's last entry.
  void fetch(Environment& own, Cluster& cluster, std::uint64_t cluster_id) {
    const auto check = [&](const BackupSummary& backup) {
      if (backup.file.meta.membership.cluster != cluster_id)
        throw Failure("the snapshot belongs to another cluster");
    };
    if (bucket::is_url(archive_.dir())) {
      fetched_ = upload_base(own, cluster, archive_.dir(), [&](const BackupSummary& backup) {
        check(backup);
        while (archived_ < backup.file.meta.last.index.value()) own.pause(kPollPause);
      });
      return;
    }
    DraftedBackup backup = fetch_backup(own, cluster, [this] { return archive_.draft_base(); });
    check(backup.summary);
    fetched_ = std::move(backup.summary);
    draft_.emplace(std::move(backup.draft));
  }

  void take_result() {
    try {
      std::exchange(task_, nullptr)->join();
    } catch (const TooNew&) {
      throw;
    } catch (const Failure& failure) {
      environment_.notice(label_of(cluster_) +
                          fmt::format("no base backup was made (next attempt in {}): {}",
                                      time_as_text(retry_pause_), failure.what()));
      put_off();
    }
  }

  // Builds a new shard's first base backup by replaying its archived log, from entry 1 until the
  // shard joins the store. Returns whether it added the backup.
  //
  // Fetching a snapshot instead would leave a gap. The shard would own slots before it has a base
  // backup, and the store could not be restored to a time in between.
  bool try_add_first_state() {
    if (!archive_.head().last || archive_.has_gap()) return false;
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
  bool try_add() {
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
    retry_pause_ = kBaseRetryMin;
    report_saved(environment_, cluster_);
    return true;
  }

  Environment& environment_;
  Cluster& cluster_;
  ArchiveWriter& archive_;
  // While `task_` exists, only it may access `fetched_` and `draft_`. `draft_` is the backup's
  // temporary file, and stays empty if the backup was uploaded directly to a bucket.
  std::optional<BackupSummary> fetched_;
  std::optional<storage::SnapshotDraft> draft_;
  std::atomic<std::uint64_t> archived_ = 0;  // the index of the last archived log entry
  std::unique_ptr<Task> task_;
  Instant not_before_;
  Duration retry_pause_ = kBaseRetryMin;
};

// Archives the log of one cluster.
class Archiver {
 public:
  // `duty` is null unless the cluster is known to be a shard.
  Archiver(Environment& environment, Cluster& cluster, const ArchiveOptions& options,
           const ShardDuty* duty)
      : environment_(environment),
        cluster_(cluster),
        archive_(open_store(environment, options.dir), options.dir, options.keep,
                 options.bytes_max),
        source_(environment, cluster_, duty != nullptr && duty->from_birth),
        bases_(environment, cluster_, archive_),
        duty_(duty),
        stall_max_(options.stall_max),
        when_working_(options.when_working) {}

  // Runs until it is interrupted, and returns the exit code. If `duty_` is null, throws HasShards
  // as soon as the cluster turns out to be a shard.
  int run() {
    try {
      follow();
    } catch (const Interrupted&) {
      environment_.forget_interruption();
    }
    return duty_ != nullptr && duty_->is_replaced ? 0 : stop();
  }

 private:
  void follow() {
    const std::uint64_t limit = archive_.head().bytes_max;
    environment_.notice(fmt::format("{} keeps the last {}{}", archive_.dir(), time_as_text(keep()),
                                    limit == 0 ? "" : ", in at most " + size_as_text(limit)));
    for (prune(); duty_ == nullptr || !duty_->is_stopping;) {
      try {
        const bool has_new_base = !is_disk_full_ && bases_.step();
        if (has_new_base || archive_.needs_pruning() || environment_.now() >= prune_due_) prune();
        if (!copy_entries(environment_.now() >= confirm_due_).is_much)
          environment_.pause(pace().poll_pause);
      } catch (const DiskFull& full) {
        await_room(full);
      }
      if (duty_ == nullptr && cluster_.shard()) throw HasShards("the store has shards");
      if (stall_max_ && environment_.now() - advanced_at_ > *stall_max_) {
        throw Failure(label_of(cluster_) +
                      fmt::format("the archive has not advanced for {} (--max-stall)",
                                  time_as_text(*stall_max_)));
      }
    }
  }

  int stop() {
    wait_through_outages(environment_, {.dir = archive_.dir()}, [] { return true; });
    Instant end = environment_.now() + stretched(kStopTime);
    bool is_confirmed = false;
    bool had_base = archive_.has_base();
    while (!(is_confirmed && archive_.has_base()) && environment_.now() < end) {
      const Copied copied = copy_entries(true);
      is_confirmed = is_confirmed || copied.is_confirmed;
      if (!archive_.has_base()) {
        // If a gap has just appeared in the log, a new base backup is needed. Detecting the gap has
        // used up seconds, so restart the deadline to leave time for that backup.
        if (std::exchange(had_base, false)) end = environment_.now() + stretched(kStopTime);
        bases_.step();
      }
      if (!copied.is_much && !(is_confirmed && archive_.has_base())) environment_.pause(kPollPause);
    }
    if (!is_confirmed) environment_.notice("the cluster may have later entries");
    const Archive kept = archive_.read(environment_.unix_ms());
    environment_.notice(label_of(cluster_) + "stopped; " +
                        (duty_ == nullptr ? kept.describe() : kept.describe_as_part()));
    return archive_.has_base() ? 0 : 1;
  }

  struct Copied {
    bool is_much = false;
    // Whether the archive has every write that was acknowledged before the call of copy_entries().
    bool is_confirmed = false;
  };

  enum class Warning : std::uint8_t {
    kDiskFull,
    kLimitShortensKeep,
    kLimitTooSmall,
    kWrongClock,
    kGone
  };

  const Pace& pace() const {
    return bucket::is_url(archive_.dir()) ? kPaceOfBucket : kPaceOfFolder;
  }
  Duration keep() const { return std::chrono::milliseconds(archive_.head().keep_ms); }

  void warn(Warning warning, const std::string& text) {
    if (environment_.now() < warning_due_[warning]) return;
    warning_due_[warning] = environment_.now() + kWarningInterval;
    environment_.notice(text);
  }

  void prune() {
    const ArchiveWriter::SizeState size_state =
        archive_.prune(environment_.unix_ms(), source_.cluster_ms());
    prune_due_ = environment_.now() + std::min(pace().prune_interval, keep() / 4);
    const std::string limit = "--max-size " + size_as_text(archive_.head().bytes_max);
    if (size_state == ArchiveWriter::SizeState::kShortensKeep) {
      warn(Warning::kLimitShortensKeep,
           fmt::format("{} shortens --keep {}; the archive now {}", limit, time_as_text(keep()),
                       archive_.read().describe()));
    } else if (size_state == ArchiveWriter::SizeState::kTooSmall) {
      warn(Warning::kLimitTooSmall,
           limit +
               " shortens --keep to the time since the newest base backup. The archive may "
               "exceed the limit, which is too small for two base backups and a log");
    }
  }

  // Waits for free disk space. Files within --keep are never removed to gain space.
  void await_room(const DiskFull& full) {
    is_disk_full_ = true;
    bases_.abandon();
    archive_.reopen();
    prune();
    warn(Warning::kDiskFull,
         fmt::format("the disk is full ({}). The archive falls behind until there is room: free "
                     "some space, or start again with a shorter --keep, or with --max-size",
                     full.what()));
    environment_.pause(kFullDiskPause);
  }

  void check_clock(std::uint64_t cluster_ms) {
    const std::uint64_t own_ms = environment_.unix_ms();
    const std::uint64_t difference_ms = std::max(own_ms, cluster_ms) - std::min(own_ms, cluster_ms);
    if (difference_ms <= kClockDifferenceMaxMs) return;
    warn(Warning::kWrongClock,
         fmt::format("this machine's clock is {} s {} the cluster time; check NTP. Old files are "
                     "removed by the earlier of the two",
                     difference_ms / 1000, own_ms < cluster_ms ? "behind" : "ahead of"));
  }

  EntrySource::Delivery poll(bool confirms) {
    try {
      return source_.poll(archive_.head(), confirms);
    } catch (const Failure&) {
      if (duty_ == nullptr || !duty_->store_answers || !cluster_.group().is_gone()) throw;
      warn(Warning::kGone,
           label_of(cluster_) +
               "another cluster has its addresses; waiting for `holdfast shard replace`");
      return {};
    }
  }

  Copied copy_entries(bool confirms) {
    const EntrySource::Delivery delivery = poll(confirms);
    if (delivery.skip_to) {
      if (duty_ == nullptr && cluster_.shard()) return {};
      const ArchiveLogHeader gap =
          archive_.skip_to(delivery.skip_to, delivery.cluster,
                           duty_ == nullptr ? 0 : duty_->generation, delivery.skipped_checksum);
      if (!gap.previous) return {};
      environment_.notice(
          label_of(cluster_) +
          fmt::format("gap in the archive: {}, because the nodes have dropped them. No moment "
                      "between then and the next base backup can be restored",
                      describe_gap(gap)));
      return {};
    }
    archive_.append(delivery.entries, delivery.complete_ms);
    if (delivery.complete_ms != 0) {
      confirm_due_ = environment_.now() + kConfirmInterval;
      check_clock(delivery.complete_ms);
    }
    const bool has_written = !delivery.entries.empty() || delivery.complete_ms != 0;
    if (has_written) advanced_at_ = environment_.now();
    if (has_written && when_working_) std::exchange(when_working_, nullptr)();
    if (has_written && std::exchange(is_disk_full_, false)) {
      environment_.notice("the disk has room again");
      warning_due_.erase(Warning::kDiskFull);
    }
    return {delivery.entries.size() >= pace().busy_bytes, delivery.complete_ms != 0};
  }

  Environment& environment_;
  Cluster& cluster_;
  ArchiveWriter archive_;
  EntrySource source_;
  BaseFetcher bases_;
  const ShardDuty* duty_;
  std::optional<Duration> stall_max_;
  std::function<void()> when_working_;
  Instant advanced_at_ = environment_.now();
  Instant confirm_due_;
  Instant prune_due_;
  bool is_disk_full_ = false;
  std::map<Warning, Instant> warning_due_;
};

}  // namespace

int keep_archive(Environment& environment, const Endpoints& endpoints,
                 const ArchiveOptions& options) {
  if (options.dir == "-") throw BadValue("--follow needs a folder");
  Cluster cluster(environment, endpoints);
  cluster.accept_shards();
  storage::Disk& disk = bucket::disk_for(environment, options.dir);
  wait_through_outages(environment, options, [] { return false; });
  try {
    if (!is_archive(disk, options.dir) || folders_of_archive(disk, options.dir).size() == 1)
      return Archiver(environment, cluster, options, nullptr).run();
  } catch (const HasShards&) {
    cluster.take_node();
  }
  const auto keep = [](Environment& own, Cluster& shard, const ArchiveOptions& its_options,
                       const ShardDuty& duty) {
    wait_through_outages(own, its_options, [&duty] { return duty.is_stopping.load(); });
    return Archiver(own, shard, its_options, &duty).run();
  };
  return ShardArchivers(environment, endpoints, cluster.group(), options, keep).run();
}

}  // namespace holdfast::tools
