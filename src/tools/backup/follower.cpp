#include <fmt/format.h>

#include <utility>

#include "base/patience.hpp"
#include "tools/backup/base_fetcher.hpp"
#include "tools/backup/log_copier.hpp"
#include "tools/backup/store_archive.hpp"
#include "tools/bucket/bucket_disk.hpp"
#include "tools/common/terminal.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {

namespace {

using namespace std::chrono_literals;

constexpr auto kPollPause = 100ms;
constexpr auto kStopTime = 5s;  // how long a shutdown waits for the last entries
// After a stall this long, the archiver also tries the shard's addresses from the shard map.
constexpr auto kStallBeforeMap = 2s;

// The pause before a lost archive is opened anew. It lets a command end that is replacing the
// folder.
constexpr auto kPauseAfterLoss = 1s;

// The state that all tasks of an archiver share.
struct ArchiverState {
  SaveRounds rounds;
  StoreHealth health = {};
  // An operator who names a damaged archive is told so at once. But if the damage happens while the
  // archiver runs, nobody may be there, so the archiver mends what it can.
  ArchiveWriter::LostEnd lost_end = ArchiveWriter::LostEnd::kRefused;
};

// Makes the calling task retry its bucket requests during an outage instead of failing. New entries
// stay in the nodes' logs meanwhile, and are archived afterwards.
void wait_through_outages(Environment& environment, const ArchiveOptions& options,
                          const std::function<bool()>& is_stopping) {
  if (!bucket::is_url(options.dir)) return;
  bucket::session_of(environment).patience = {.limit = options.stall_max.value_or(Duration::max()),
                                              .is_stopping = is_stopping,
                                              .waits_for_room = false};
}

std::unique_ptr<ArchiveStore> open_store(Environment& environment, const std::string& dir) {
  return bucket::is_url(dir) ? store_in_bucket(environment, dir)
                             : store_in_folder(environment.disk(), dir);
}

// A new archive waits for room in a full bucket, because the other shards' tasks may make some.
ArchiveWriter open_archive(Environment& environment, const ArchiveOptions& options,
                           ArchiveWriter::LostEnd lost_end, const ShardDuty* duty) {
  HourlyWarning warning;
  for (const Instant begin = environment.now();; environment.pause(2s)) {
    try {
      return {open_store(environment, options.dir), options.dir, options.keep, options.bytes_max,
              lost_end};
    } catch (const bucket::Full& full) {
      if (environment.now() - begin > options.stall_max.value_or(Duration::max())) throw;
      if (duty != nullptr && duty->is_stopping) throw;
      warning.show(environment,
                   fmt::format("the bucket is full ({}); waiting for room", full.what()));
    }
  }
}

// Keeps the archive of one cluster.
class Archiver {
 public:
  // `duty` is null unless the cluster is known to be a shard.
  Archiver(Environment& environment, Cluster& cluster, const ArchiveOptions& options,
           ArchiverState& state, ShardDuty* duty)
      : environment_(environment),
        cluster_(cluster),
        pace_(state.rounds.pace()),
        duty_(duty),
        archive_(open_archive(environment, options, state.lost_end, duty)),
        health_(environment, state.health, duty != nullptr ? duty->shard : kHomeShard),
        space_(environment, archive_, pace_),
        log_(environment, cluster, archive_, health_, state.rounds, duty),
        bases_(environment, cluster, archive_) {}

  // Runs until it is interrupted, and calls `after_step` regularly. Throws no ArchiveLost after the
  // interruption.
  void run(const std::function<void()>& after_step) {
    try {
      follow(after_step);
    } catch (const Interrupted&) {
      environment_.forget_interruption();
    }
    try {
      if (duty_ == nullptr || !duty_->is_dismissed) stop();
    } catch (const ArchiveLost& lost) {
      throw Failure(lost.what());
    }
  }

 private:
  void follow(const std::function<void()>& after_step) {
    space_.show_limits();
    while (duty_ == nullptr || !duty_->is_stopping) {
      try {
        step();
      } catch (const DiskFull& full) {
        await_room(full);
      } catch (const bucket::Full& full) {
        await_room(full);
      } catch (const HeadOutdated&) {
        reopen();
      } catch (const Interrupted&) {
        throw;
      } catch (const Failure&) {
        archive_.expect_in_place();  // a switched folder can make any operation fail
        throw;
      }
      update_health();
      after_step();
    }
  }

  void step() {
    tend_files();
    update_health();
    const LogStanding& standing = health_.standing();
    if (duty_ != nullptr && environment_.now() - standing.on_time_at > kStallBeforeMap)
      consider_map();
    const bool is_newly_based = standing.has_base() && standing.saved_as_of < standing.based_at;
    const LogCopier::Copied copied =
        log_.copy(is_newly_based || space_.is_full() || bases_.awaits_log());
    if (copied.has_written) space_.note_written();
    if (!copied.is_much) environment_.pause(pace_.poll_pause);
  }

  void consider_map() {
    for (const Address& address : duty_->in_map.get()) {
      if (cluster_.group().is_known(address)) continue;
      cluster_.group().consider(address);
      // A base backup that is under way knows only the old addresses, so it begins again.
      bases_.abandon();
      bases_.hurry();
    }
  }

  void tend_files() {
    if (environment_.now() >= read_back_due_ || archive_.has_unread_logs()) read_back();
    // Until a node has answered, the archive may be that of another store, and must stay as it is.
    if (space_.is_full() || log_.cluster_ms() == 0) return;
    if (space_.is_pruning_due()) space_.prune(log_.cluster_ms());
    if (bases_.step()) space_.prune(log_.cluster_ms());
  }

  void read_back() {
    if (const auto lost = archive_.read_back()) {
      environment_.notice(fmt::format(
          "warning: {} was removed or changed. No recent moment can be restored until there is a "
          "new base backup",
          *lost));
    }
    read_back_due_ = environment_.now() + pace_.check_interval;
  }

  void update_health() {
    if (archive_.has_base()) return health_.note_base();
    if (health_.standing().has_base()) bases_.hurry();
    health_.note_missing_base(bases_.progress());
  }

  void reopen() {
    bases_.abandon();
    log_.forget_held();
    archive_.reopen();
  }

  void await_room(const Failure& full) {
    reopen();
    space_.await_room(full, log_.cluster_ms());
  }

  void stop() {
    wait_through_outages(environment_, {.dir = archive_.dir()}, [] { return true; });
    if (archive_.needs_reopening()) reopen();  // the signal has interrupted a write
    archive_.announce_stop();
    read_back();
    Instant end = environment_.now() + stretched(kStopTime);
    bool is_confirmed = false;
    bool has_met_gap = false;
    while (!(is_confirmed && archive_.has_base()) && environment_.now() < end) {
      update_health();
      const LogCopier::Copied copied = log_.copy(true);
      is_confirmed = is_confirmed || copied.is_confirmed;
      // If a gap has just appeared in the log, a new base backup is needed. Detecting the gap has
      // used up seconds, so restart the deadline once to leave time for that backup.
      if (copied.has_skipped && !std::exchange(has_met_gap, true))
        end = environment_.now() + stretched(kStopTime);
      if (!archive_.has_base()) bases_.step();
      if (!copied.is_much && !(is_confirmed && archive_.has_base())) environment_.pause(kPollPause);
    }
    update_health();
    if (!is_confirmed) environment_.notice("the cluster may have later entries");
    const Archive kept = archive_.read(environment_.unix_ms());
    environment_.notice(label_of(cluster_) + "stopped; " +
                        (duty_ == nullptr ? kept.describe() : kept.describe_as_part()));
  }

  Environment& environment_;
  Cluster& cluster_;
  const ArchivePace& pace_;
  const ShardDuty* duty_;
  ArchiveWriter archive_;
  LogHealth health_;
  ArchiveSpace space_;
  LogCopier log_;
  BaseFetcher bases_;
  Instant read_back_due_;
};

// Opens whatever is at `options.dir` now, and keeps that archive until it is interrupted.
void keep_present_archive(Environment& environment, const Endpoints& endpoints, Cluster& cluster,
                          const ArchiveOptions& options, ArchiverState& state,
                          HealthReporter& reporter) {
  storage::Disk& disk = bucket::disk_for(environment, options.dir);
  try {
    if (!is_archive(disk, options.dir) || folders_of_archive(disk, options.dir).size() == 1) {
      state.health.expect({kHomeShard});
      return Archiver(environment, cluster, options, state, nullptr).run([&] {
        if (cluster.shard()) throw HasShards("the store has shards");
        reporter.report();
      });
    }
  } catch (const HasShards&) {
    cluster.take_node();
  }
  const auto keep = [&state](Environment& own, Cluster& shard, const ArchiveOptions& its_options,
                             ShardDuty& duty) {
    wait_through_outages(own, its_options, [&duty] { return duty.is_stopping.load(); });
    Archiver(own, shard, its_options, state, &duty).run([] {});
  };
  ShardArchivers(environment, endpoints, cluster.group(), options, state.health, keep)
      .run(reporter);
}

// A missing folder is not created again, because the operator may be about to move another one to
// its place, or its disk may be gone.
void await_folder(Environment& environment, const std::string& dir, HealthReporter& reporter) {
  do {
    reporter.report();
    environment.pause(kPauseAfterLoss);
  } while (!bucket::is_url(dir) && !environment.disk().list(dir));
}

}  // namespace

int keep_archive(Environment& environment, const Endpoints& endpoints,
                 const ArchiveOptions& options) {
  if (options.dir == "-") throw BadValue("--follow needs a folder");
  Cluster cluster(environment, endpoints);
  cluster.accept_shards();
  bucket::disk_for(environment, options.dir);  // refuses a malformed URL
  wait_through_outages(environment, options, [] { return false; });
  ArchiverState state{SaveRounds(ArchivePace::of(options))};
  HealthReporter reporter(environment, state.health, options);
  for (;; await_folder(environment, options.dir, reporter)) {
    try {
      keep_present_archive(environment, endpoints, cluster, options, state, reporter);
      return state.health.verdict(environment.now()).has_bases ? 0 : 1;
    } catch (const ArchiveLost& lost) {
      environment.notice(fmt::format(
          "warning: {}. The archiver goes on with what it finds in {}, as soon as that exists",
          lost.what(), options.dir));
      state.health.note_loss(lost.what());
      state.lost_end = ArchiveWriter::LostEnd::kBridged;
    }
  }
}

}  // namespace holdfast::tools
