#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tools/backup/archive_writer.hpp"
#include "tools/backup/backup.hpp"
#include "tools/backup/backup_fetch.hpp"
#include "tools/backup/entry_source.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {

namespace {

using namespace std::chrono_literals;

// Unless the entries come faster than this, they are collected for a pause, to save syncs.
constexpr std::size_t kBusyBytes = 256 << 10;
constexpr auto kPollPause = 100ms;
constexpr auto kConfirmInterval = 500ms;
constexpr auto kPruneInterval = 1min;
constexpr auto kStopTime = 5s;  // for the last entries
constexpr Duration kBaseRetryMin = 1s;
constexpr Duration kBaseRetryMax = 5min;

// Fetches base backups in another task, so that the log is archived meanwhile.
class BaseFetcher {
 public:
  BaseFetcher(Environment& environment, Cluster& cluster, ArchiveWriter& archive)
      : environment_(environment), cluster_(cluster), archive_(archive) {}

  // Returns true if it has added a base backup to the archive.
  bool step() {
    if (task_ && task_->is_done()) take_result();
    if (task_) return false;
    if (fetched_) return try_add();
    if (!archive_.needs_base() || environment_.now() < not_before_) return false;
    task_ = environment_.spawn([this, group = cluster_.group()](Environment& own) {
      Cluster cluster(own, group, cluster_.access());
      fetched_.emplace(fetch_backup(own, cluster, [this] { return archive_.draft_base(); }));
    });
    return false;
  }

 private:
  void take_result() {
    try {
      std::exchange(task_, nullptr)->join();
      if (fetched_.value().summary.file.meta.membership.cluster != archive_.head().cluster) {
        throw Failure("the snapshot belongs to another cluster");
      }
      retry_pause_ = kBaseRetryMin;
    } catch (const Failure& failure) {
      fetched_.reset();
      environment_.notice(fmt::format("no base backup was made (next attempt in {}): {}",
                                      time_as_text(retry_pause_), failure.what()));
      not_before_ = environment_.now() + retry_pause_;
      retry_pause_ = std::min(2 * retry_pause_, kBaseRetryMax);
    }
  }

  // A base backup waits until the archive's log has reached it.
  bool try_add() {
    const BackupSummary& backup = fetched_->summary;
    const Index last = backup.file.meta.last.index;
    if (last > archive_.head().last) return false;
    archive_.add_base(fetched_->draft, backup);
    environment_.notice(fmt::format("made a base backup of {} keys, {} bytes, up to entry {}",
                                    backup.state.keys, backup.file_bytes, last.value()));
    fetched_.reset();
    return true;
  }

  Environment& environment_;
  Cluster& cluster_;
  ArchiveWriter& archive_;
  std::optional<DraftedBackup> fetched_;  // it belongs to the task while there is one
  std::unique_ptr<Task> task_;
  Instant not_before_;
  Duration retry_pause_ = kBaseRetryMin;
};

class Archiver {
 public:
  Archiver(Environment& environment, const Endpoints& endpoints, const ArchiveOptions& options)
      : environment_(environment),
        cluster_(environment, endpoints),
        archive_(environment.disk(), options.dir, options.keep),
        source_(environment, cluster_),
        bases_(environment, cluster_, archive_) {}

  // It ends only by an exception.
  void follow() {
    const std::chrono::milliseconds keep(archive_.head().keep_ms);
    environment_.notice(fmt::format("{} keeps the last {}", archive_.dir(), time_as_text(keep)));
    for (Instant prune_due;;) {
      if (bases_.step() || environment_.now() >= prune_due) {
        archive_.prune(environment_.unix_ms());
        prune_due = environment_.now() + std::min<Duration>(kPruneInterval, keep / 4);
      }
      if (!copy_entries(environment_.now() >= confirm_due_).is_much) environment_.pause(kPollPause);
    }
  }

  int stop() {
    const Instant end = environment_.now() + kStopTime;
    bool is_confirmed = false;
    while (!(is_confirmed && archive_.has_base()) && environment_.now() < end) {
      const Copied copied = copy_entries(true);
      is_confirmed = is_confirmed || copied.is_confirmed;
      if (!archive_.has_base()) bases_.step();
      if (!copied.is_much && !(is_confirmed && archive_.has_base())) environment_.pause(kPollPause);
    }
    if (!is_confirmed) environment_.notice("the cluster may have later entries");
    environment_.notice("stopped; " + Archive(environment_.disk(), archive_.dir()).describe());
    return archive_.has_base() ? 0 : 1;
  }

 private:
  struct Copied {
    bool is_much = false;
    bool is_confirmed = false;  // the archive has all that was acknowledged before the call
  };

  Copied copy_entries(bool confirms) {
    const EntrySource::Delivery delivery = source_.poll(archive_.head(), confirms);
    if (delivery.skip_to) {
      const ArchiveLogHeader gap = archive_.skip_to(delivery.skip_to, delivery.cluster);
      if (!gap.previous) return {};
      environment_.notice(
          fmt::format("gap in the archive: {}, because the nodes have dropped them. No moment "
                      "between then and the next base backup can be restored",
                      describe_gap(gap)));
      return {};
    }
    archive_.append(delivery.entries, delivery.complete_ms);
    if (delivery.complete_ms != 0) confirm_due_ = environment_.now() + kConfirmInterval;
    return {delivery.entries.size() >= kBusyBytes, delivery.complete_ms != 0};
  }

  Environment& environment_;
  Cluster cluster_;
  ArchiveWriter archive_;
  EntrySource source_;
  BaseFetcher bases_;
  Instant confirm_due_;
};

}  // namespace

int keep_archive(Environment& environment, const Endpoints& endpoints,
                 const ArchiveOptions& options) {
  if (options.dir == "-") throw BadValue("--follow needs a folder");
  Archiver archiver(environment, endpoints, options);
  try {
    archiver.follow();
  } catch (const Interrupted&) {
    environment.forget_interruption();
  }
  return archiver.stop();
}

}  // namespace holdfast::tools
