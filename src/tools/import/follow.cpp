#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "tools/import/master_follower.hpp"
#include "tools/import/step_writer.hpp"

namespace holdfast::tools::importing {
namespace {

using namespace std::chrono_literals;

// Builds IMPORT BEGIN. Its IF clause makes it fail unless the shard is still in the state of
// `record`.
Words import_begin_words(TargetShards& shards, std::size_t shard, const ImportRecord& record,
                         const SourceView& source, Plan plan, const Options& options) {
  Words words{"IMPORT", "BEGIN", source.url};
  if (plan == Plan::kReplace) words.emplace_back("REPLACE");
  words.insert(words.end(), {"IF", record.phase, std::to_string(record.number)});
  if (const auto target = options.databases.target)
    words.insert(words.end(), {"INTO", std::to_string(*target)});
  if (shards[shard].shard()) words.insert(words.end(), {"SLOTS", shards.slots_of(shard).text()});
  if (source.masters.size() == 1) return words;
  words.emplace_back("MASTERS");
  std::ranges::copy(source.names(), std::back_inserter(words));
  return words;
}

// Puts the target into import mode, and runs a task for each master, and one for the switch-over.
class FollowedImport {
 public:
  FollowedImport(Environment& environment, const Server& server, TargetShards& shards,
                 const Options& options, bool switches)
      : environment_(environment),
        server_(server),
        shards_(shards),
        options_(options),
        switches_(switches) {}

  // Always ends by throwing. On success, the exception is ImportEnded.
  [[noreturn]] void run();
  bool has_begun() { return board_ && board_->begun(); }
  bool has_closed_a_shard() const { return has_closed_a_shard_; }
  SourceView& source() { return source_; }
  void stop_following() { followers_.clear(); }
  // finish_switch() waits for the switch-over task, if there is one, and stop_switch() interrupts
  // it. Both return its exit code.
  int finish_switch();
  int stop_switch();

 private:
  using Reports = std::vector<FollowBoard::Report>;

  Plan plan(const ImportRecord& record);
  void examine_both_sides();
  void begin();
  void maybe_begin(const Reports& reports);
  void show_lag(const Reports& reports, StatusLine& line);
  void tend_switch();

  Environment& environment_;
  const Server& server_;
  TargetShards& shards_;
  const Options& options_;
  bool switches_;
  Target target_;
  SourceView source_;
  std::optional<FollowBoard> board_;
  bool has_closed_a_shard_ = false;
  bool has_caught_up_ = false;
  int switch_code_ = 0;
  std::vector<std::unique_ptr<Task>> followers_;
  std::unique_ptr<Task> switch_;
};

Plan FollowedImport::plan(const ImportRecord& record) {
  const Plan plan = plan_import(record, is_store_empty(shards_, options_.databases, kUntilItServes),
                                source_, options_);
  if (plan == Plan::kNothing) throw ImportEnded("it was switched over");
  return plan;
}

void FollowedImport::examine_both_sides() {
  target_ = examine_target(shards_.home());
  if (!target_.takes_import_commands) throw Failure("to follow a server, the user needs +import");
  const ImportRecord record(shards_.home(), kUntilItServes);
  try {
    source_ = look_at_source(environment_, server_, options_);
    if (source_.masters.front().about.is_holdfast()) {
      throw Failure(
          "the source is a Holdfast, which this command can't follow; nothing was changed. Without "
          "--follow and --switch-over, it copies the keys once. For a copy that stays up to date, "
          "see docs/standby.md");
    }
    board_.emplace(environment_, source_.masters.size());
    const bool resumes = plan(record) == Plan::kResume;
    for (std::size_t index = 0; const SourceView::Master& master : source_.masters) {
      if (switches_) require_switchable(master.about);
      if (resumes && !master.about.info.fields.empty()) {
        require_same_history({record}, index,
                             is_store_empty(shards_, options_.databases, kUntilItServes),
                             master.source, master.about, false);
      }
      ++index;
    }
    if (options_.copies_users) copy_users(environment_, source_, shards_.home());
    if (!switches_) name_differences(environment_, source_, shards_.home());
    if (resumes) begin();
  } catch (const LinkLost&) {
    if (!record.is_switched() || record.url != url_of_source(server_, options_.sentinel_master) ||
        options_.starts_over == record.number)
      throw;
    throw ImportEnded("it was switched over");
  }
}

// Sends IMPORT BEGIN to all shards. Shard 1 comes last, because the Plan is derived from its
// ImportRecord. If the tool dies midway, that record is unchanged and no data has been sent, so a
// rerun chooses the same Plan.
void FollowedImport::begin() {
  for (;; environment_.pause(100ms)) {
    ImportRecords records = read_records(shards_, kUntilItServes);
    const Plan planned = plan(records.front());
    try {
      for (std::size_t shard = shards_.size(); shard-- > 0;) {
        const Words words =
            import_begin_words(shards_, shard, records[shard], source_, planned, options_);
        records[shard] =
            ImportRecord(Fields::of_pairs(shards_[shard].demand(words, {.patience = {}})));
        has_closed_a_shard_ = true;
      }
      return board_->begin({std::move(records), planned});
    } catch (const LinkLost&) {  // NOLINT(bugprone-empty-catch): the next record tells the outcome
    } catch (const Failure& failure) {
      if (failure.error().code != resp::ErrorCode::kImportTaken) throw;
    }
  }
}

// Begins the import once the snapshots of all masters have been verified. Beginning earlier could
// delete the target's old data for a snapshot that can't be imported.
void FollowedImport::maybe_begin(const Reports& reports) {
  const auto is_verified = [](const auto& report) { return report.verified.has_value(); };
  if (!std::ranges::all_of(reports, is_verified) || has_begun()) return;
  std::vector<NeededRoom> needed(shards_.size());
  for (std::size_t index = 0; index < reports.size(); ++index) {
    source_.masters[index].about = *reports[index].verified;
    for (std::size_t shard = 0; shard < needed.size(); ++shard)
      needed[shard].add(reports[index].needed[shard]);
  }
  say_whether_it_fits(environment_, shards_, needed, kUntilItServes);
  begin();
}

void FollowedImport::run() {
  examine_both_sides();
  for (SourceView::Master& master : source_.masters) {
    master.link.reset();
    followers_.push_back(
        environment_.spawn([this, source = master.source, index = followers_.size(),
                            layout = shards_.layout()](Environment& own) {
          follow_master(own, source, index, layout, target_, options_, *board_);
        }));
  }
  for (StatusLine line(environment_);; environment_.sleep(200ms)) {
    environment_.stop_if_interrupted();
    for (const auto& follower : followers_) {
      if (follower->is_done()) follower->join();
    }
    const Reports reports = board_->reports();
    maybe_begin(reports);
    show_lag(reports, line);
    tend_switch();
  }
}

void FollowedImport::show_lag(const Reports& reports, StatusLine& line) {
  if (!std::ranges::all_of(reports, &FollowBoard::Report::is_streaming)) {
    has_caught_up_ = false;
    return;
  }
  ReplicaLink::Lag lag;
  for (const FollowBoard::Report& report : reports)
    lag = {lag.bytes + report.lag.bytes, std::max(lag.time, report.lag.time)};
  const std::string text =
      fmt::format("following {}, lag {:.2f} s ({})",
                  reports.size() == 1 ? fmt::format("at offset {}", reports.front().offset)
                                      : fmt::format("{} masters", reports.size()),
                  std::chrono::duration<double>(lag.time).count(), bytes_text(lag.bytes));
  if (lag.time < 1s && !std::exchange(has_caught_up_, true)) {
    environment_.notice(text + (switches_ ? ""
                                          : ". When you are ready, run `holdfast import " +
                                                source_.url + " --switch-over`"));
  } else if (line.is_due()) {
    line.show(text);
  }
}

int FollowedImport::finish_switch() {
  try {
    if (switch_) std::exchange(switch_, nullptr)->join();
  } catch (const LinkLost& lost) {
    throw Failure(lost.what());
  }
  return switch_code_;
}

int FollowedImport::stop_switch() {
  switch_.reset();
  return switch_code_;
}

void FollowedImport::tend_switch() {
  if (has_caught_up_ && switches_ && !switch_) {
    board_->is_switching = true;
    switch_ = environment_.spawn([this, layout = shards_.layout()](Environment& own) {
      TargetShards shards(own, layout);
      switch_code_ = switch_over(own, server_, shards, options_);
    });
  }
  if (!switch_ || !switch_->is_done()) return;
  if (finish_switch() != 0) throw Failure("the switch-over has not been finished");
  throw ImportEnded("the import was ended");
}

// The fallback for a source that rejects PSYNC, as hosted services do: a one-time copy with SCAN.
// It never deletes the target's data, because without a snapshot there is no way to check first
// that the source's data can be imported.
int copy_hosted_server(Environment& environment, SourceView& source, TargetShards& shards,
                       const Options& options, const NoSnapshot& refusal, bool may_scan) {
  const resp::ErrorCode code = refusal.error().code;
  const bool is_hosted =
      code == resp::ErrorCode::kUnknownCommand || code == resp::ErrorCode::kNoPermission;
  Cluster& home = shards.home();
  if (is_hosted && may_scan) {
    // Begin and end an empty import, only so that the target remembers this source. Otherwise a
    // rerun with --replace would delete the target's data if the source allows PSYNC by then. For
    // a remembered source, --replace deletes nothing.
    const ImportRecord record(home);
    if (!record.is_active()) {
      home.demand(import_begin_words(shards, 0, record, source, Plan::kFill, options));
      home.demand({"IMPORT", "END"});
    }
    return copy_by_scanning(environment, source, home, options, refusal.what());
  }
  throw Failure(std::string(refusal.what()) +
                ", so it can't be followed, and nothing is deleted. Stop its writers, empty the "
                "cluster if its keys are to go, and import without --follow and --switch-over");
}

}  // namespace

int follow(Environment& environment, const Server& server, Cluster& cluster, const Options& options,
           bool switches) {
  TargetShards shards(environment, cluster, kUntilItServes);
  FollowedImport job(environment, server, shards, options, switches);
  try {
    job.run();
  } catch (const ImportEnded&) {
    if (!job.has_begun()) return confirm_switch_over(environment, server, shards, options);
    const int code = job.finish_switch();
    if (!open_remaining_shards(shards).is_switched()) {
      throw Failure("the import was ended without a switch-over, so later writes are missing");
    }
    environment.notice("the import has ended with a switch-over");
    return code;
  } catch (const Failure& failure) {
    job.stop_following();
    if (const auto* refusal = dynamic_cast<const NoSnapshot*>(&failure);
        refusal != nullptr && !job.has_begun()) {
      return copy_hosted_server(
          environment, job.source(), shards, options, *refusal,
          !switches && is_store_empty(shards, options.databases, kUntilItServes));
    }
    if (!job.has_closed_a_shard()) throw;
    const int code = job.stop_switch();
    if (code == std::to_underlying(Failure::Kind::kUnknown)) return code;
    const std::string remedy = dynamic_cast<const MustStartOver*>(&failure) == nullptr
                                   ? "Repeat this command to go on, or run `holdfast import --end`"
                                   : ImportRecord(shards.home()).how_to_start_over() +
                                         "; `holdfast import --end` gives up";
    throw Failure(
        std::string(failure.what()) + "\nthe cluster still refuses other writers. " + remedy,
        failure.kind);
  }
}

}  // namespace holdfast::tools::importing
