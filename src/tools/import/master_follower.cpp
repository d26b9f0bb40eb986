#include "tools/import/master_follower.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/patience.hpp"
#include "tools/import/command_reader.hpp"
#include "tools/import/replicated_writes.hpp"

namespace holdfast::tools::importing {
namespace {

using namespace std::chrono_literals;

constexpr Duration kCacheCheckInterval = 5s;
// A healthy source is silent for less than this: by default, it pings its replicas every 10 s.
constexpr Duration kSourceSilenceUsual = 12s;

// The backoff for reconnecting to the source. It grows to minutes if the failed attempts have
// requested snapshots, because each snapshot makes the source fork. It is reset once replication
// has run for a minute.
class AttachPace {
 public:
  void note_snapshot() { has_forked_ = true; }
  void note_stream(Duration time) {
    pause_ = kPauseMin;
    if (time >= 1min) *this = {};
  }
  Duration next_pause() {
    if (!std::exchange(has_forked_, false)) return pause_ = std::min<Duration>(2 * pause_, 1s);
    return fork_pause_ = std::min<Duration>(2 * fork_pause_, 5min);
  }

 private:
  static constexpr Duration kPauseMin = 100ms;

  bool has_forked_ = false;
  Duration pause_ = kPauseMin;
  Duration fork_pause_ = 500ms;
};

class MasterFollower {
 public:
  MasterFollower(Environment& environment, Source source, std::size_t master,
                 TargetShards::Layout shards, const Target& target, const Options& options,
                 FollowBoard& board)
      : environment_(environment),
        source_(std::move(source)),
        master_(master),
        shards_(environment, std::move(shards)),
        target_(target),
        options_(options),
        board_(board) {}

  [[noreturn]] void run();

 private:
  bool has_begun() const { return writer_.has_value(); }
  void begin(const ImportRecords& begun);
  Plan await_begin(const SourceInfo& about, const SourceSizes& sizes);
  ImportRecords read_own_records();
  SourceInfo check_source();
  Position resumable_position(const SourceInfo& about) const;
  void follow_one_connection();
  Options with_indexes(const File& snapshot);
  bool copy(ReplicaLink& replica, const Position& position);
  [[noreturn]] void apply_stream(ReplicaLink& replica, const Position& position,
                                 const SourceInfo& about);
  void wait_for_source(const LinkLost& lost);
  void check_caches();

  Environment& environment_;
  Source source_;
  std::size_t master_;
  TargetShards shards_;
  const Target& target_;
  const Options& options_;
  FollowBoard& board_;
  std::optional<StoreWriter> writer_;  // set once the target is in import mode
  // The number that IMPORT BEGIN returned at each shard. If a shard later reports another number,
  // another process has taken over the import.
  std::vector<std::uint64_t> owners_;
  std::optional<Address> followed_;  // the server whose stream was applied last
  // JSON commands are not replayed; FetchedDocuments copies the key's current value instead. So a
  // copied document may include writes that the stream has yet to deliver, at most up to this
  // position. `foreseen_.id` is empty if the position is unknown, as after a restart of the tool.
  Position foreseen_;
  AttachPace pace_;
  std::string last_trouble_;
};

void MasterFollower::begin(const ImportRecords& begun) {
  for (const ImportRecord& record : begun) owners_.push_back(record.number);
  writer_.emplace(environment_, shards_, begun, master_, source_.slots(), target_,
                  options_.skips_failed_writes);
}

Plan MasterFollower::await_begin(const SourceInfo& about, const SourceSizes& sizes) {
  board_.report(master_, {.verified = about, .needed = sizes.by_shard(shards_)});
  for (;; environment_.pause(10ms)) {
    const auto begun = board_.begun();
    if (!begun) continue;
    begin(begun->records);
    return begun->plan;
  }
}

// Reads the shards' records, and throws if this process no longer owns the import. It blocks while
// the target is down, so that no snapshot is requested from the source meanwhile.
ImportRecords MasterFollower::read_own_records() {
  ImportRecords records = read_records(shards_, kUntilItServes);
  for (std::size_t shard = 0; shard < owners_.size(); ++shard) {
    if (!records[shard].is_active()) throw ImportEnded("the import was ended");
    if (records[shard].number != owners_[shard])
      throw Failure("another `holdfast import` has taken over");
  }
  return records;
}

void MasterFollower::run() {
  if (const auto begun = board_.begun()) begin(begun->records);
  for (;;) {
    try {
      follow_one_connection();
    } catch (const LinkLost& lost) {
      wait_for_source(lost);
    }
  }
}

void MasterFollower::wait_for_source(const LinkLost& lost) {
  const Duration pause = pace_.next_pause();
  if (std::exchange(last_trouble_, lost.what()) != lost.what() || pause > 1s) {
    environment_.notice("trying again" + (pause > 1s ? fmt::format(" in {} s", pause / 1s) : "") +
                        ": " + last_trouble_);
  }
  board_.report(master_, {});
  if (writer_) writer_->flush();
  for (const Instant end = environment_.now() + pause; environment_.now() < end;) {
    environment_.pause(std::min<Duration>(end - environment_.now(), 1s));
    read_own_records();
  }
}

// Returns the source's current state. Throws Failure if the source may have lost data that the
// target has, in which case a new snapshot must not replace the target's copy.
SourceInfo MasterFollower::check_source() {
  const ImportRecords records = read_own_records();
  Link link = source_.connect();
  SourceInfo about = source_.examine(link);
  if (about.is_shard && source_.slots().empty()) {
    throw MustStartOver(
        "the source has moved slots: it has become a Redis Cluster with several masters");
  }
  if (has_begun() && !about.info.fields.empty()) {
    const bool has_moved = followed_ && *followed_ != source_.announced();
    require_same_history(records, master_,
                         is_store_empty(shards_, options_.databases, kUntilItServes), source_,
                         about, has_moved);
  }
  return about;
}

// Returns the position for PSYNC, which is that of the shard furthest behind. Returns an empty
// position if a new snapshot is needed.
//
// PSYNC checks only that one position. Suppose that two shards are at offsets 100 and 120, and the
// source fails over to a replica at 110. PSYNC from 100 would succeed, although one shard has
// writes that the new master lacks. So this checks all shards' positions, and also `foreseen_`.
Position MasterFollower::resumable_position(const SourceInfo& about) const {
  if (!has_begun()) return {};
  const std::vector<Position> positions = writer_->positions();
  const Position& earliest = *std::ranges::min_element(positions, {}, &Position::offset);
  const auto is_on_the_way = [&](const Position& position) {
    if (position.id.empty()) return false;
    if (position.id == earliest.id && position.offset == earliest.offset) return true;
    return about.info.fields.empty() ? position.id == earliest.id : about.has_passed(position);
  };
  if (about.product.has_documents() &&
      !(foreseen_.id.empty() ? earliest.id == about.position().id : about.has_passed(foreseen_)))
    return {};
  return std::ranges::all_of(positions, is_on_the_way) ? earliest : Position();
}

void MasterFollower::follow_one_connection() {
  const SourceInfo about = check_source();
  const Position stored = resumable_position(about);
  ReplicaLink replica(environment_, source_.connect_again());
  const ReplicaLink::Answer answer = replica.attach(stored);
  if (!answer.sends_snapshot) {
    const auto is_ahead = [&](const Position& own) { return own.offset > stored.offset; };
    const std::string checked = about.info.fields.empty() ? stored.id : about.position().id;
    if (answer.position.id != checked &&
        (about.product.has_documents() || std::ranges::any_of(writer_->positions(), is_ahead))) {
      if (!about.info.fields.empty()) throw LinkLost("the source has changed its history");
      throw Failure("the source has changed its history, and the import needs +info to go on");
    }
    environment_.notice(fmt::format("resuming at offset {} of {}", stored.offset, source_.name()));
    replica.start(stored.offset);
    foreseen_ = {answer.position.id,
                 foreseen_.id.empty() ? about.position().offset : foreseen_.offset};
  } else {
    pace_.note_snapshot();
    environment_.notice(
        stored.id.empty()
            ? "copying a snapshot of " + source_.name()
            : fmt::format("the source's backlog does not have offset {}, so {} copied afresh. A "
                          "larger repl-backlog-size there bridges longer breaks",
                          stored.offset,
                          source_.slots().empty() ? "all data is" : "these slots are"));
    if (!copy(replica, answer.position)) return;
    foreseen_ = answer.position;
  }
  last_trouble_.clear();
  followed_ = source_.announced();
  apply_stream(replica, answer.position, about);
}

// Returns a copy of the options, with the source's current index definitions added. The definitions
// are newer than the snapshot, so the stream may apply an index change a second time. That is
// harmless, because Redis replicates index changes in idempotent forms such as FT._CREATEIFNX.
Options MasterFollower::with_indexes(const File& snapshot) {
  Options options = options_;
  Link link = source_.connect_again();
  options.indexes = indexes_to_import(environment_, link, &snapshot, options.databases,
                                      leave_out_if_allowed(environment_, options));
  return options;
}

// Receives a snapshot, verifies it, and only then replaces the target's data with it. Returns
// false if another process has begun to copy meanwhile; the caller must then check the source
// again.
bool MasterFollower::copy(ReplicaLink& replica, const Position& position) {
  // Check again: the source may have restarted or failed over between the last check and PSYNC.
  SourceInfo about = check_source();
  if (about.info.fields.empty()) {
    about.info.fields["master_replid"] = {resp::Value::Bulk{position.id}};
    about.info.fields["master_repl_offset"] = {static_cast<std::int64_t>(position.offset)};
    if (has_begun())
      require_same_history(read_own_records(), master_, false, source_, about, false);
  }
  if (!about.has_history(position.id)) throw LinkLost("the source has changed its history");
  const File snapshot = source_.receive_snapshot(replica);
  replica.start(position.offset);
  const Options options = with_indexes(snapshot);
  const SourceSizes sizes = shards_.home().run(kUntilItServes, [&](Cluster::Node& node) {
    return check_snapshot(environment_, snapshot, node.link, target_, options);
  });
  const bool may_be_late = !has_begun() && await_begin(about, sizes) != Plan::kReplace;
  const ImportRecords records = read_own_records();
  if (may_be_late && !records.front().masters[master_].newest().id.empty()) return false;
  writer_->begin_copy(position, options_.databases);
  Translator translator(environment_, *writer_, target_,
                        leave_out_if_allowed(environment_, options_),
                        OneDatabase(options_.databases));
  load_snapshot(environment_, snapshot, translator, options);
  writer_->end_copy(position);
  check_caches();
  return true;
}

void MasterFollower::apply_stream(ReplicaLink& replica, const Position& position,
                                  const SourceInfo& about) {
  writer_->begin_stream(position);
  std::unique_ptr<Task> failover;
  const auto require_same_master = [&] {
    environment_.stop_if_interrupted();
    if (!failover || !failover->is_done()) return;
    throw LinkLost(source_.has_sentinel() ? "the sentinels have replaced the master"
                                          : "the source has changed its masters or slots");
  };
  ReplicatedWrites writes(environment_, source_, about, *writer_, target_, options_);
  writes.fetch_documents(replica, position, foreseen_.offset, require_same_master);
  CommandReader commands({}, position.offset, writes);
  std::uint64_t offset = position.offset;
  const auto end_write = [&](std::uint64_t end) { writer_->end_write(offset = end); };
  failover = source_.watch_for_failover();
  const Instant begin = environment_.now();
  Instant checked_at = begin;
  Instant heard_at = begin;
  for (Instant stepped_at = begin - 1s;; environment_.stop_if_interrupted()) {
    // Send an empty write every second as a heartbeat. It shows the target that this process and
    // its source are alive, and it fails if the import has been ended.
    if (environment_.now() - stepped_at >= 1s) {
      if (board_.is_switching || environment_.now() - heard_at < stretched(kSourceSilenceUsual)) {
        end_write(offset);
      } else {
        writer_->flush();
        read_own_records();
      }
      stepped_at = environment_.now();
      pace_.note_stream(stepped_at - begin);
    }
    if (!board_.is_switching && environment_.now() - checked_at >= kCacheCheckInterval) {
      check_caches();
      checked_at = environment_.now();
    }
    std::string bytes = replica.take(0ms);
    if (bytes.empty()) writer_->flush();
    replica.acknowledge(writer_->stored_offset());
    board_.report(master_,
                  {.is_streaming = true, .offset = writer_->stored_offset(), .lag = replica.lag()});
    require_same_master();
    if (bytes.empty()) bytes = replica.take(200ms);
    if (!bytes.empty()) heard_at = environment_.now();
    writes.preview(bytes);
    commands.feed(bytes, end_write);
  }
}

// Throws if a cache in the target is so full that it would evict keys after the import. The
// switch-over would be refused in that case, and the user should learn that early. Eviction itself
// is off during --follow.
void MasterFollower::check_caches() {
  writer_->flush();
  try {
    for (Cluster& shard : shards_) require_room_in_caches(environment_, shard, kUntilItServes);
  } catch (const Failure&) {
    // A full cache is no error once the import has ended. This call then throws ImportEnded.
    read_own_records();
    throw;
  }
}

}  // namespace

void FollowBoard::report(std::size_t master, Report report) {
  const std::lock_guard lock(mutex_);
  const bool is_news = report.verified || report.is_streaming != reports_[master].is_streaming;
  reports_[master] = std::move(report);
  if (is_news) importer_.wake();
}

std::vector<FollowBoard::Report> FollowBoard::reports() {
  const std::lock_guard lock(mutex_);
  return reports_;
}

void FollowBoard::begin(Begun begun) {
  const std::lock_guard lock(mutex_);
  begun_ = std::move(begun);
}

std::optional<FollowBoard::Begun> FollowBoard::begun() {
  const std::lock_guard lock(mutex_);
  return begun_;
}

void follow_master(Environment& environment, Source source, std::size_t master,
                   TargetShards::Layout shards, const Target& target, const Options& options,
                   FollowBoard& board) {
  source.use(environment);
  if (!source.slots().empty()) environment.label = source.label() + ": ";
  MasterFollower(environment, std::move(source), master, std::move(shards), target, options, board)
      .run();
}

}  // namespace holdfast::tools::importing
