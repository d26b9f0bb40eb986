#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tools/import/command_reader.hpp"
#include "tools/import/evidence.hpp"
#include "tools/import/import.hpp"
#include "tools/import/source.hpp"
#include "tools/import/step_writer.hpp"

namespace holdfast::tools::importing {
namespace {

using namespace std::chrono_literals;

constexpr Attempts kUntilItServes{.patience = Attempts::kForever};
constexpr Duration kCacheCheckInterval = 5s;
// By default, an idle server sends PING to its replicas every ten seconds.
constexpr Duration kSourceSilenceUsual = 12s;

// Leaves out the commands with which a server only watches its replicas, and sentinels each other.
class WithoutPings : public Destination {
 public:
  explicit WithoutPings(Destination& next) : next_(next) {}
  void add(const Place& place, Args args) override {
    const auto is = [&](std::string_view name) { return kv::same_word(args[0], name); };
    const bool is_hello = is("publish") && args.size() > 1 && args[1] == "__sentinel__:hello";
    if (!is("ping") && !is("replconf") && !is_hello) next_.add(place, args);
  }

 private:
  Destination& next_;
};

// Spaces the attempts to attach to the source. Each snapshot makes the source fork, so the pause
// after one doubles, until a connection has lasted.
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

class SourceFollower {
 public:
  SourceFollower(Environment& environment, Source& source, Cluster& cluster, const Options& options,
                 bool switches)
      : environment_(environment),
        source_(source),
        cluster_(cluster),
        options_(options),
        switches_(switches) {}

  // Returns only by an exception: ImportEnded if all went well.
  [[noreturn]] void run();
  bool has_begun() const { return writer_.has_value(); }
  bool is_cluster_empty();
  // These end the task that switches over, if there is one, and return its exit code.
  int finish_switch();
  int stop_switch();

 private:
  ImportRecord read_record();
  Plan plan(const ImportRecord& record, const SourceInfo& about);
  void examine_both_sides();
  Plan begin(const SourceInfo& about);
  SourceInfo check_source();
  void follow_one_connection();
  bool copy(ReplicaLink& replica, const Position& position);
  [[noreturn]] void apply_stream(ReplicaLink& replica, const Position& position);
  void wait_for_source(const LinkLost& lost);
  void show_lag(ReplicaLink& replica, StatusLine& line);
  void tend_switch();
  void check_caches();

  Environment& environment_;
  Source& source_;
  Cluster& cluster_;
  const Options& options_;
  bool switches_;
  Target target_;
  std::optional<StepWriter> writer_;  // once the cluster is in import mode
  std::uint64_t owner_ = 0;           // the number that IMPORT BEGIN has given to this process
  std::optional<Address> followed_;   // the server whose stream was applied last
  bool has_caught_up_ = false;
  AttachPace pace_;
  std::string last_trouble_;
  int switch_code_ = 0;
  std::unique_ptr<Task> switch_;
};

// It waits for the cluster as long as that takes, so the source is left alone meanwhile.
ImportRecord SourceFollower::read_record() {
  ImportRecord record(cluster_, kUntilItServes);
  if (has_begun() && !record.is_active()) throw ImportEnded("the import was ended");
  if (has_begun() && record.number != owner_)
    throw Failure("another `holdfast import` has taken over");
  return record;
}

bool SourceFollower::is_cluster_empty() {
  return cluster_.run(kUntilItServes, [](Cluster::Node& node) {
    return databases_of(node.link).empty() &&
           items_in(node.link.call({"FUNCTION", "LIST"})).empty();
  });
}

Plan SourceFollower::plan(const ImportRecord& record, const SourceInfo& about) {
  const Plan plan = plan_import(record, is_cluster_empty(), source_, about, options_);
  if (plan == Plan::kNothing) throw ImportEnded("it was switched over");
  return plan;
}

void SourceFollower::examine_both_sides() {
  target_ = cluster_.run(
      {}, [&](Cluster::Node& node) { return examine_target(environment_, node.link); });
  if (!target_.takes_import_commands) {
    throw Failure(
        "to follow a server, all nodes must run Holdfast 0.3 or later, and the user needs +import");
  }
  const ImportRecord record = read_record();
  try {
    Link link = source_.connect();
    const SourceInfo about = ask_about(link);
    const bool resumes = plan(record, about) == Plan::kResume;
    if (switches_ || about.is_shard) require_switchable(about);
    if (resumes && !about.info.fields.empty()) {
      require_same_history(record, is_cluster_empty(), source_, about, false);
    }
    if (options_.copies_users) copy_users(environment_, link, cluster_);
    if (!switches_) name_differences(environment_, link, about, cluster_);
    if (resumes) begin(about);
  } catch (const LinkLost&) {
    if (!record.is_switched() || record.url != source_.url() ||
        options_.starts_over == record.number)
      throw;
    throw ImportEnded("it was switched over");
  }
}

// The cluster executes IMPORT BEGIN only in the state for which the plan was made. Under older
// rules it can't check that, and then the plan is only one round trip old.
Plan SourceFollower::begin(const SourceInfo& about) {
  for (;; environment_.pause(100ms)) {
    const ImportRecord record = read_record();
    const Plan planned = plan(record, about);
    Words words{"IMPORT", "BEGIN", source_.url()};
    if (planned == Plan::kReplace) words.emplace_back("REPLACE");
    if (record.has_memory) {
      words.insert(words.end(), {"IF", record.phase, std::to_string(record.number)});
    }
    try {
      const resp::Value reply = cluster_.demand(words, {.patience = {}});
      owner_ = Fields::of_pairs(reply).number("owner");
      writer_.emplace(environment_, cluster_, Fields::of_pairs(reply), target_,
                      options_.skips_unsupported);
      return planned;
    } catch (const LinkLost&) {  // NOLINT(bugprone-empty-catch): the next record tells the outcome
    } catch (const Failure& failure) {
      if (failure.error().code != resp::ErrorCode::kImportTaken) throw;
    }
  }
}

void SourceFollower::run() {
  examine_both_sides();
  for (;;) {
    try {
      follow_one_connection();
    } catch (const LinkLost& lost) {
      wait_for_source(lost);
    }
  }
}

void SourceFollower::wait_for_source(const LinkLost& lost) {
  const Duration pause = pace_.next_pause();
  if (std::exchange(last_trouble_, lost.what()) != lost.what() || pause > 1s) {
    environment_.notice("trying again" + (pause > 1s ? fmt::format(" in {} s", pause / 1s) : "") +
                        ": " + last_trouble_);
  }
  has_caught_up_ = false;
  if (writer_) writer_->flush();
  for (const Instant end = environment_.now() + pause; environment_.now() < end;) {
    environment_.pause(std::min<Duration>(end - environment_.now(), 1s));
    tend_switch();
    read_record();
  }
}

// Throws Failure if a snapshot of the source must not replace the cluster's copy.
SourceInfo SourceFollower::check_source() {
  const ImportRecord record = read_record();
  Link link = source_.connect();
  SourceInfo about = ask_about(link);
  if (about.is_shard) require_switchable(about);
  if (has_begun() && !about.info.fields.empty()) {
    const bool has_moved = followed_ && *followed_ != source_.server().address;
    require_same_history(record, is_cluster_empty(), source_, about, has_moved);
  }
  return about;
}

void SourceFollower::follow_one_connection() {
  const Position stored =
      writer_ ? Position{writer_->stream(), writer_->stored_offset()} : Position();
  check_source();
  ReplicaLink replica(environment_, source_.server());
  const ReplicaLink::Answer answer = replica.attach(stored);
  if (!answer.sends_snapshot) {
    environment_.notice(fmt::format("resuming at offset {} of {}", stored.offset, source_.url()));
    replica.start(stored.offset);
  } else {
    pace_.note_snapshot();
    environment_.notice(
        stored.id.empty()
            ? "copying a snapshot of " + source_.url()
            : fmt::format("the source's backlog does not have offset {}, so all data is copied "
                          "afresh. A larger repl-backlog-size there bridges longer breaks",
                          stored.offset));
    if (!copy(replica, answer.position)) return;
  }
  last_trouble_.clear();
  followed_ = source_.server().address;
  apply_stream(replica, answer.position);
}

// The cluster keeps its old data until the new snapshot has been verified. Returns false if
// another process has begun to copy meanwhile, so that this one must look at the source again.
bool SourceFollower::copy(ReplicaLink& replica, const Position& position) {
  // The server that has answered PSYNC may have replaced the one that was checked before.
  SourceInfo about = check_source();
  if (about.info.fields.empty()) {
    about.info.fields["master_replid"] = {resp::Value::Bulk{position.id}};
    about.info.fields["master_repl_offset"] = {static_cast<std::int64_t>(position.offset)};
    if (has_begun()) require_same_history(read_record(), false, source_, about, false);
  }
  if (!about.has_history(position.id)) throw LinkLost("the source has changed its history");
  const File snapshot = source_.receive_snapshot(replica);
  replica.start(position.offset);
  cluster_.run(kUntilItServes, [&](Cluster::Node& node) {
    check_snapshot(environment_, snapshot, node.link, target_, options_);
  });
  const bool may_be_late = !has_begun() && begin(about) != Plan::kReplace;
  const ImportRecord record = read_record();
  if (may_be_late && !record.newest().id.empty()) return false;
  writer_->use_stream({});
  if (record.has_memory) writer_->name_snapshot(position, options_.source_database);
  writer_->add_words({}, {"FLUSHALL"});
  writer_->add_words({}, {"FUNCTION", "FLUSH"});
  Translator translator(environment_, *writer_, target_,
                        leave_out_if_allowed(environment_, options_),
                        OneDatabase(options_.source_database));
  load_snapshot(environment_, snapshot, translator, options_);
  writer_->use_stream(position.id);
  writer_->end_write(position.offset);
  check_caches();
  return true;
}

void SourceFollower::apply_stream(ReplicaLink& replica, const Position& position) {
  writer_->use_stream(position.id);
  Translator translator(environment_, *writer_, target_,
                        leave_out_if_allowed(environment_, options_),
                        OneDatabase(options_.source_database, writer_->database()));
  WithoutPings writes(translator);
  CommandReader commands({}, position.offset, writes);
  std::uint64_t offset = position.offset;
  const auto end_write = [&](std::uint64_t end) { writer_->end_write(offset = end); };
  const std::unique_ptr<Task> failover = source_.watch_for_failover();
  StatusLine line(environment_);
  const Instant begin = environment_.now();
  Instant checked_at = begin;
  Instant heard_at = begin;
  for (Instant stepped_at = begin - 1s;; environment_.stop_if_interrupted()) {
    // An empty step shows that this process and its source are alive, and tells it if the import
    // has been ended.
    if (environment_.now() - stepped_at >= 1s) {
      if (switch_ || environment_.now() - heard_at < kSourceSilenceUsual) {
        end_write(offset);
      } else {
        writer_->flush();
        read_record();
      }
      stepped_at = environment_.now();
      pace_.note_stream(stepped_at - begin);
    }
    if (!switch_ && environment_.now() - checked_at >= kCacheCheckInterval) {
      check_caches();
      checked_at = environment_.now();
    }
    std::string bytes = replica.take(0ms);
    if (bytes.empty()) writer_->flush();
    replica.acknowledge(writer_->stored_offset());
    show_lag(replica, line);
    tend_switch();
    if (failover && failover->is_done()) throw LinkLost("the sentinels have replaced the master");
    if (bytes.empty()) bytes = replica.take(200ms);
    if (!bytes.empty()) heard_at = environment_.now();
    commands.feed(bytes, end_write);
  }
}

// The cluster evicts nothing while it follows. But the switch-over would be refused, and the user
// should not learn that only then.
void SourceFollower::check_caches() {
  writer_->flush();
  try {
    require_room_in_caches(environment_, writer_->cluster(), kUntilItServes);
  } catch (const Failure&) {
    read_record();  // the cache may evict because the import has ended meanwhile
    throw;
  }
}

void SourceFollower::show_lag(ReplicaLink& replica, StatusLine& line) {
  const ReplicaLink::Lag lag = replica.lag();
  const std::chrono::duration<double> seconds = lag.time;
  const auto text = [&] {
    return fmt::format("following at offset {}, lag {:.2f} s ({})", writer_->stored_offset(),
                       seconds.count(), bytes_text(lag.bytes));
  };
  if (lag.time < 1s && !std::exchange(has_caught_up_, true)) {
    environment_.notice(text() + (switches_ ? ""
                                            : ". When you are ready, run `holdfast import " +
                                                  source_.url() + " --switch-over`"));
  } else if (line.is_due()) {
    line.show(text());
  }
}

int SourceFollower::finish_switch() {
  try {
    if (switch_) std::exchange(switch_, nullptr)->join();
  } catch (const LinkLost& lost) {
    throw Failure(lost.what());  // so that it is not taken for a break in the stream
  }
  return switch_code_;
}

int SourceFollower::stop_switch() {
  switch_.reset();
  return switch_code_;
}

void SourceFollower::tend_switch() {
  if (has_caught_up_ && switches_ && !switch_) {
    switch_ = environment_.spawn([this, server = source_.named(), group = cluster_.group(),
                                  access = cluster_.access()](Environment& own) {
      Cluster cluster(own, group, access);
      switch_code_ = switch_over(own, server, cluster, options_);
    });
  }
  if (!switch_ || !switch_->is_done()) return;
  if (finish_switch() != 0) throw Failure("the switch-over has not been finished");
  throw ImportEnded("the import was ended");
}

// A copy by SCAN can't be verified beforehand, so it never deletes anything.
int copy_hosted_server(Environment& environment, Source& source, Cluster& cluster,
                       const Options& options, const NoSnapshot& refusal, bool may_scan) {
  const resp::ErrorCode code = refusal.error().code;
  const bool is_hosted =
      code == resp::ErrorCode::kUnknownCommand || code == resp::ErrorCode::kNoPermission;
  if (is_hosted && may_scan) {
    // The cluster must remember this source. Otherwise a repeat with --replace would take it for a
    // new one as soon as it allows PSYNC.
    const ImportRecord record(cluster);
    if (record.has_memory && !record.is_active()) {
      cluster.demand(
          {"IMPORT", "BEGIN", source.url(), "IF", record.phase, std::to_string(record.number)});
      cluster.demand({"IMPORT", "END"});
    }
    return copy_by_scanning(environment, source, cluster, options, refusal.what());
  }
  throw Failure(std::string(refusal.what()) +
                ", so it can't be followed, and nothing is deleted. Stop its writers, empty the "
                "cluster if its keys are to go, and import without --follow and --switch-over");
}

}  // namespace

int follow(Environment& environment, const Server& server, Cluster& cluster, const Options& options,
           bool switches) {
  Source source(environment, server, options.sentinel_master);
  SourceFollower follower(environment, source, cluster, options, switches);
  try {
    follower.run();
  } catch (const ImportEnded&) {
    if (!follower.has_begun()) return confirm_switch_over(environment, source, cluster);
    const int code = follower.finish_switch();
    if (!ImportRecord(cluster).is_switched()) {
      throw Failure("the import was ended without a switch-over, so later writes are missing");
    }
    environment.notice("the import has ended with a switch-over");
    return code;
  } catch (const Failure& failure) {
    if (const auto* refusal = dynamic_cast<const NoSnapshot*>(&failure);
        refusal != nullptr && !follower.has_begun()) {
      return copy_hosted_server(environment, source, cluster, options, *refusal,
                                !switches && follower.is_cluster_empty());
    }
    if (!follower.has_begun()) throw;
    const int code = follower.stop_switch();
    if (code == std::to_underlying(Failure::Kind::kUnknown)) return code;
    throw Failure(
        std::string(failure.what()) +
            "\nthe cluster still refuses other writers. Repeat this command to go on, or run "
            "`holdfast import --end`",
        failure.kind);
  }
}

}  // namespace holdfast::tools::importing
