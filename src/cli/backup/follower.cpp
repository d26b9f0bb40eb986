#include "cli/backup/follower.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <future>
#include <iostream>
#include <utility>

#include "cli/backup/archive_writer.hpp"
#include "cli/backup/backup_fetch.hpp"
#include "cli/backup/entry_source.hpp"
#include "cli/settings/values.hpp"
#include "storage/disk/posix_disk.hpp"

namespace holdfast::cli {

namespace {

using namespace std::chrono_literals;
using client::Clock;

// Unless the entries come faster than this, they are collected for a pause, to save syncs.
constexpr std::size_t kBusyBytes = 256 << 10;
constexpr auto kPollPause = 100ms;
constexpr auto kConfirmInterval = 500ms;
constexpr auto kPruneInterval = 1min;
constexpr auto kStopTime = 5s;  // for the last entries
constexpr Duration kBaseRetryMin = 1s;
constexpr Duration kBaseRetryMax = 5min;

// Holds SIGINT and SIGTERM back, so that the first one can be awaited. A second one ends the
// process. REQUIRES: no other thread runs yet.
class StopSignals {
 public:
  StopSignals() {
    ::sigemptyset(&signals_);
    ::sigaddset(&signals_, SIGINT);
    ::sigaddset(&signals_, SIGTERM);
    ::pthread_sigmask(SIG_BLOCK, &signals_, nullptr);
  }

  // Returns whether a signal came. REQUIRES: the time is below a second.
  bool wait(std::chrono::nanoseconds time) {
    const timespec timeout{.tv_sec = 0, .tv_nsec = time.count()};
    if (::sigtimedwait(&signals_, nullptr, &timeout) < 0) return false;
    ::pthread_sigmask(SIG_UNBLOCK, &signals_, nullptr);
    return true;
  }

 private:
  sigset_t signals_{};
};

// Fetches base backups on another thread, so that the log is archived meanwhile.
class BaseFetcher {
 public:
  explicit BaseFetcher(ArchiveWriter& archive) : archive_(archive) {}

  // Returns true if it has added a base backup to the archive.
  bool step(const EntrySource& source) {
    if (fetching_.valid() && fetching_.wait_for(0s) == std::future_status::ready) take_result();
    if (fetched_) return try_add();
    if (fetching_.valid() || !archive_.needs_base() || Clock::now() < not_before_) return false;
    fetching_ = std::async(std::launch::async, [this, endpoints = source.known_endpoints()] {
      return fetch_backup(endpoints, [this] { return archive_.draft_base(); });
    });
    return false;
  }

 private:
  void take_result() {
    try {
      FetchedBackup backup = fetching_.get();
      if (backup.summary.file.meta.membership.cluster != archive_.head().cluster) {
        throw BackupError(backup.from.to_string() + " belongs to another cluster");
      }
      fetched_.emplace(std::move(backup));
      retry_pause_ = kBaseRetryMin;
    } catch (const std::exception& error) {
      std::cerr << fmt::format("holdfast: no base backup was made (next attempt in {}): {}\n",
                               time_as_text(retry_pause_), error.what());
      not_before_ = Clock::now() + retry_pause_;
      retry_pause_ = std::min(2 * retry_pause_, kBaseRetryMax);
    }
  }

  // A base backup waits until the archive's log has reached it.
  bool try_add() {
    const BackupSummary& backup = fetched_->summary;
    const Index last = backup.file.meta.last.index;
    if (last > archive_.head().last) return false;
    archive_.add_base(fetched_->draft, backup);
    std::cerr << fmt::format("holdfast: made a base backup of {} keys, {} bytes, up to entry {}\n",
                             backup.state.keys, backup.file_bytes, last.value());
    fetched_.reset();
    return true;
  }

  ArchiveWriter& archive_;
  std::future<FetchedBackup> fetching_;
  std::optional<FetchedBackup> fetched_;
  Clock::time_point not_before_;
  Duration retry_pause_ = kBaseRetryMin;
};

class Follower {
 public:
  Follower(const Endpoints& endpoints, const std::string& dir, std::optional<Duration> keep)
      : archive_(disk_, dir, keep), source_(endpoints), bases_(archive_) {}

  int run() {
    const std::chrono::milliseconds keep(archive_.head().keep_ms);
    std::cerr << fmt::format("holdfast: {} keeps the last {}\n", archive_.dir(),
                             time_as_text(keep));
    Clock::time_point prune_due;
    for (bool stops = false; !stops;) {
      if (bases_.step(source_) || Clock::now() >= prune_due) {
        archive_.prune(unix_now_ms());
        prune_due = Clock::now() + std::min<Clock::duration>(kPruneInterval, keep / 4);
      }
      const Copied copied = copy_entries(Clock::now() >= confirm_due_);
      stops = signals_.wait(copied.is_much ? 0ms : kPollPause);
    }
    return stop();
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
      std::cerr << fmt::format(
          "holdfast: gap in the archive: {}, because the nodes have dropped them. No moment "
          "between then and the next base backup can be restored\n",
          describe_gap(gap));
      return {};
    }
    archive_.append(delivery.entries, delivery.complete_ms);
    if (delivery.complete_ms != 0) confirm_due_ = Clock::now() + kConfirmInterval;
    return {delivery.entries.size() >= kBusyBytes, delivery.complete_ms != 0};
  }

  int stop() {
    const auto end = Clock::now() + kStopTime;
    bool is_confirmed = false;
    while (!(is_confirmed && archive_.has_base()) && Clock::now() < end) {
      const Copied copied = copy_entries(true);
      is_confirmed = is_confirmed || copied.is_confirmed;
      if (!archive_.has_base()) bases_.step(source_);
      if (!copied.is_much && !(is_confirmed && archive_.has_base())) signals_.wait(kPollPause);
    }
    if (!is_confirmed) std::cerr << "holdfast: the cluster may have later entries\n";
    std::cerr << "holdfast: stopped; " + Archive(disk_, archive_.dir()).describe();
    return archive_.has_base() ? 0 : kBackupFailed;
  }

  StopSignals signals_;
  storage::PosixDisk disk_;
  ArchiveWriter archive_;
  EntrySource source_;
  BaseFetcher bases_;
  Clock::time_point confirm_due_;
};

}  // namespace

// The process ends without destructors, which would wait for a base backup that is being fetched.
// That does no more harm to the archive than a crash.
void follow_cluster(const Endpoints& endpoints, const std::string& dir,
                    std::optional<Duration> keep) {
  std::optional<Follower> follower;
  try {
    std::_Exit(follower.emplace(endpoints, dir, keep).run());
  } catch (const BackupError& error) {
    std::_Exit(report_bad_backup(error));
  } catch (const std::exception& error) {
    std::_Exit(report_bad_backup(BackupError(error.what())));
  }
}

}  // namespace holdfast::cli
