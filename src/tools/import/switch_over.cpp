#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <utility>

#include "tools/import/evidence.hpp"
#include "tools/import/fence.hpp"
#include "tools/import/import.hpp"
#include "tools/import/servers.hpp"
#include "tools/import/source.hpp"
#include "tools/import/spanning_writes.hpp"
#include "tools/import/step_writer.hpp"

namespace holdfast::tools::importing {
namespace {

using namespace std::chrono_literals;

// The longest time for which a switch-over pauses the clients that write to the source.
constexpr Duration kPauseMax = 10s;

using Positions = std::vector<Position>;  // one for each master

// Returns the shards' import records. Throws ImportEnded if no import with --follow is active.
ImportRecords active_import(TargetShards& shards, Attempts attempts = {}) {
  ImportRecords records = read_records(shards, attempts);
  if (!records.front().is_active()) throw ImportEnded("the import has ended");
  return records;
}

Positions positions_in(const ImportRecord& record) {
  Positions positions;
  for (const ImportRecord::Master& master : record.masters) positions.push_back(master.position);
  return positions;
}

bool is_at_or_after(const Positions& stored, const Positions& wanted) {
  return std::ranges::equal(stored, wanted, [](const Position& one, const Position& other) {
    return one.id == other.id && one.offset >= other.offset;
  });
}

Words import_end_words(const Positions& positions) {
  Words words{"IMPORT", "END"};
  for (const auto& [id, offset] : positions)
    words.insert(words.end(), {id, std::to_string(offset)});
  return words;
}

std::string describe_positions(const Positions& positions) {
  return positions.size() == 1 ? fmt::format("at offset {}", positions.front().offset)
                               : fmt::format("at all {} masters", positions.size());
}

// Transfers the right to write from the source to the target:
// 1. Make all masters reject writes (see Fence), and then read their final offsets.
// 2. Wait until all shards have reached these offsets.
// 3. Open the home shard (shard 1) for writes. This is the commit point: now any process may open
//    the other shards.
//
// A CLIENT PAUSE before step 1 lets writers wait rather than fail while the target catches up. The
// switch-over stays safe even if that pause times out.
class SwitchOver {
 public:
  SwitchOver(Environment& environment, SourceView& source, TargetShards& shards)
      : environment_(environment), source_(source), shards_(shards) {
    for (SourceView::Master& master : source.masters)
      fences_.emplace_back(environment, std::move(*master.link), master.about);
  }

  int run();

 private:
  Attempts until(Instant end) {
    return {.patience = std::max<Duration>(end - environment_.now(), 1s), .is_deadline = true};
  }
  Positions source_positions();
  bool reaches(const Positions& positions, Instant end);
  void await_small_lag();
  void require_same_servers();
  Positions stop_writers(Instant end);
  void open_home_shard(const Positions& last, Instant end);
  bool is_fenced() const { return std::ranges::any_of(fences_, &Fence::may_stand); }
  std::string undo_text() const;
  int give_up(const std::string& reason);

  Environment& environment_;
  SourceView& source_;
  TargetShards& shards_;
  std::deque<Fence> fences_;  // one for each master
  // True if it is possible that the target already accepts writes, or that it will once a delayed
  // IMPORT END arrives. The source must then stay read-only.
  bool may_be_open_ = false;
};

Positions SwitchOver::source_positions() {
  Positions positions;
  for (Fence& fence : fences_) positions.push_back(fence.position());
  return positions;
}

bool SwitchOver::reaches(const Positions& positions, Instant end) {
  const auto has_them = [&](const ImportRecord& record) {
    return record.is_active() && is_at_or_after(positions_in(record), positions);
  };
  for (Duration pause = 500us;; pause = std::min<Duration>(2 * pause, 20ms)) {
    if (std::ranges::all_of(active_import(shards_, until(end)), has_them)) return true;
    if (environment_.now() >= end) return false;
    environment_.pause(pause);
  }
}

// Waits until the target lags only slightly behind the source, so that the source's writers need
// to be paused only briefly.
void SwitchOver::await_small_lag() {
  const Instant end = environment_.now() + 60s;
  for (Duration enough = 100ms;; enough += 50ms) {
    const Instant begin = environment_.now();
    if (!reaches(source_positions(), end)) {
      throw Failure(
          "the cluster has not caught up within a minute, so nothing was changed. Is `holdfast "
          "import --follow` running? Add --follow to let this process follow too");
    }
    if (environment_.now() - begin <= enough) return;
  }
}

void SwitchOver::require_same_servers() {
  for (SourceView::Master& master : source_.masters) {
    if (!master.source.is_failing_over()) continue;
    throw Failure(master.source.has_sentinel() ? "the sentinels are replacing the master"
                                               : "the source is down, or is replacing a master");
  }
}

// Makes all masters reject writes, and waits for the target to catch up. Returns the positions
// after the last writes that the source will ever acknowledge.
Positions SwitchOver::stop_writers(Instant end) {
  Positions last;
  const auto catch_up = [&](Duration time) {
    const Positions before = std::exchange(last, source_positions());
    if (is_at_or_after(before, last)) return;
    if (reaches(last, std::min(end, environment_.now() + time))) return;
    throw Failure("the cluster did not get the last writes in time");
  };
  bool is_paused = true;
  for (Fence& fence : fences_) is_paused = fence.pause(kPauseMax + 1s) && is_paused;
  if (is_paused) catch_up(kPauseMax);
  require_same_servers();
  // From here on, writers get errors instead of waiting: raise() sets min-replicas-to-write, which
  // Redis checks before CLIENT PAUSE.
  for (Fence& fence : fences_) fence.raise();
  catch_up(is_paused ? 2s : kPauseMax);
  if (fences_.front().has_unchecked_scripts()) {
    fences_.front().stop_scripts();
    catch_up(1s);
  }
  for (Fence& fence : fences_) fence.save();
  // Check again: a slot move or a failover may have happened before all masters rejected writes.
  if (source_.masters.front().source.is_of_cluster()) require_same_servers();
  return last;
}

// Opens the home shard for writes with IMPORT END, which can't be undone. If the outcome is
// unknown, the command is retried. The source must then stay read-only, or else both the source and
// the target might accept writes.
void SwitchOver::open_home_shard(const Positions& last, Instant end) {
  const Words words = import_end_words(last);
  Cluster& home = shards_.home();
  try {
    home.demand(words, until(end));
  } catch (const LinkLost& lost) {
    may_be_open_ = home.group().may_be_executed();
    if (!may_be_open_) throw;
    environment_.notice(fmt::format(
        "the cluster may have been opened ({}). The source stays closed while all nodes are asked",
        lost.what()));
    home.demand(words);
  } catch (const Failure& failure) {
    may_be_open_ = true;
    if (home.group().may_be_executed()) throw;
    // A refused IMPORT END normally proves that the target still rejects writes. But the error
    // kImportBehind may also mean that `holdfast import --end` has already opened the target. In
    // that case active_import() throws, so `may_be_open_` stays true.
    if (failure.error().code == resp::ErrorCode::kImportBehind) active_import(shards_, until(end));
    may_be_open_ = false;
    throw;
  }
}

std::string SwitchOver::undo_text() const {
  if (fences_.size() == 1) return fences_.front().undo_text();
  std::string text;
  for (std::size_t index = 0; index < fences_.size(); ++index) {
    if (!fences_[index].may_stand()) continue;
    text += fmt::format("at {}:\n{}", source_.masters[index].source.server().address.to_string(),
                        fences_[index].undo_text());
  }
  return text;
}

int SwitchOver::give_up(const std::string& reason) {
  environment_.forget_interruption();
  for (Fence& fence : fences_) {
    try {
      if (!may_be_open_ && fence.may_be_lifted()) fence.lift();
      fence.end_pause();
    } catch (const Failure& failure) {
      environment_.notice(failure.what());
    }
  }
  if (!is_fenced()) {
    environment_.notice(reason +
                        ". Nothing was switched: the source takes writes as before. Try again");
    return std::to_underlying(Failure::Kind::kFailed);
  }
  environment_.notice(
      reason +
      ". The outcome is unknown: the cluster may take writes, so the source is left refusing "
      "them.\nRepeat this command to finish the switch-over. To go back instead, make sure that no "
      "client writes to the cluster, and send the source:\n" +
      undo_text());
  return std::to_underlying(Failure::Kind::kUnknown);
}

int SwitchOver::run() {
  await_small_lag();
  warn_of_spanning_writes(environment_, shards_);
  for (Cluster& shard : shards_) EvictionCheck(environment_, shard).check();
  for (Fence& fence : fences_) fence.take_turn();
  // The import may have ended while take_turn() waited. If so, throw now, before pausing any
  // writer.
  active_import(shards_);
  const Instant begin = environment_.now();
  Positions last;
  try {
    last = stop_writers(begin + kPauseMax);
    environment_.stop_if_interrupted();
    open_home_shard(last, begin + kPauseMax);
    may_be_open_ = true;
    if (shards_.size() > 1) open_remaining_shards(shards_);
  } catch (const ImportEnded& ended) {
    may_be_open_ = true;
    if (is_fenced()) return give_up(ended.what());
    for (Fence& fence : fences_) fence.end_pause();
    throw;
  } catch (const Failure& failure) {
    return give_up(failure.what());
  }
  const Duration pause = environment_.now() - begin;
  for (Fence& fence : fences_) {
    try {
      fence.end_pause();
    } catch (const Failure&) {  // NOLINT(bugprone-empty-catch): the pause ends by itself
    }
  }
  environment_.print(
      fmt::format("Switched over {}, with a pause of {} ms. Point your clients to the cluster.\n"
                  "The source now refuses writes{}.\nTo undo that, send it:\n{}",
                  describe_positions(last), pause / 1ms,
                  std::ranges::all_of(fences_, &Fence::is_saved)
                      ? ", also after a restart"
                      : ", until it is restarted: it could not save its settings",
                  undo_text()));
  return 0;
}

// Restores the real expiry times after a file import was killed. Such an import shifts them into
// the far future while it runs; see HeldDeadlines.
void release_held_deadlines(Cluster& shard) {
  Link node = connect(shard);
  for (const std::uint32_t database : databases_of(node)) {
    scan(node, database, [&](Words words) {
      words.insert(words.begin(), {"IMPORT", "RELEASE"});
      if (!shard.shard()) return void(node.demand(words));
      for (const Words& command : {Words{"MULTI"}, Words{"IMPORT", "SPAN"}, words})
        node.demand(command);
      const resp::Value results = node.demand({"EXEC"});
      for (const resp::Value& result : items_in(results)) node.throw_if_error(result, "IMPORT");
    });
  }
}

}  // namespace

void require_switchable(const SourceInfo& about) {
  // Before Redis 7, only REPLICAOF can stop scripts from writing, and a Redis Cluster rejects it.
  if (about.is_cluster && about.has_unchecked_scripts()) {
    throw Failure(
        "a Redis Cluster before version 7 can't be made to refuse the writes of scripts. Follow "
        "it, stop its writers, wait until `holdfast compare` finds no difference, and run "
        "`holdfast import --end`");
  }
  if (about.is_replica()) {
    throw Failure(
        fmt::format("the source is a replica. Name its master {}:{}, whose writers must be stopped",
                    about.info.text("master_host"), about.info.text("master_port")));
  }
}

ImportRecord open_remaining_shards(TargetShards& shards) {
  const ImportRecords records = read_records(shards);
  for (std::size_t shard = 1; shard < shards.size() && records.front().is_switched(); ++shard) {
    if (records[shard].phase == "copying") {
      throw Failure(label_of(shards[shard]) +
                    "a later import has begun here, and refuses other writers. Repeat it, or run "
                    "`holdfast import --end`");
    }
    if (records[shard].is_active())
      shards[shard].demand(import_end_words(positions_in(records[shard])));
  }
  return records.front();
}

int confirm_switch_over(Environment& environment, const Server& server, TargetShards& shards,
                        const Options& options) {
  const ImportRecord record = open_remaining_shards(shards);
  SourceView source{url_of_source(server, options.sentinel_master), {}};
  if (!record.is_switched()) {
    throw Failure("the cluster follows no server. Run `holdfast import " + source.url +
                  " --follow` first, or add --follow");
  }
  record.require_covers(options.databases);
  try {
    source = look_at_source(environment, server, options);
  } catch (const LinkLost& lost) {
    environment.notice(std::string("it is not known whether the source still refuses writes: ") +
                       lost.what());
  }
  const std::string done =
      fmt::format("The cluster was switched over from {} {}, so nothing was changed.", record.url,
                  describe_positions(positions_in(record)));
  const bool is_same = record.is_of(source);
  const auto takes_writes = [](const SourceView::Master& master) {
    return master.about.is_fenced == false && !master.about.is_replica();
  };
  if (!is_same || std::ranges::any_of(source.masters, takes_writes)) {
    throw Failure(
        fmt::format("{} {}. {}", done,
                    is_same ? "But the source takes writes again, which the cluster does not get"
                            : "This server may have other data",
                    record.how_to_start_over()));
  }
  environment.print(done + "\n" + record.how_to_start_over() + ".\n");
  return 0;
}

int switch_over(Environment& environment, const Server& server, TargetShards& shards,
                const Options& options) {
  try {
    const ImportRecord record = active_import(shards).front();
    SourceView source = look_at_source(environment, server, options);
    record.require_same_masters(source);
    record.require_covers(options.databases);
    for (std::size_t index = 0; const SourceView::Master& master : source.masters) {
      require_switchable(master.about);
      const std::string& id = record.masters[index++].newest().id;
      if (id.empty() || master.about.info.fields.empty() || master.about.has_history(id)) continue;
      throw Failure("the cluster follows " + record.url + ", and " + master.link->name() +
                    " has another history, so nothing was changed");
    }
    if (options.copies_users) copy_users(environment, source, shards.home());
    name_differences(environment, source, shards.home());
    warn_of_spanning_reads(environment, source, shards, options.databases);
    return SwitchOver(environment, source, shards).run();
  } catch (const ImportEnded&) {
    return confirm_switch_over(environment, server, shards, options);
  }
}

int switch_over(Environment& environment, const Server& server, Cluster& cluster,
                const Options& options) {
  TargetShards shards(environment, cluster);
  return switch_over(environment, server, shards, options);
}

int end_import(Environment& environment, Cluster& cluster) {
  TargetShards shards(environment, cluster);
  bool was_active = false;
  bool was_copying = false;
  for (Cluster& shard : shards) {
    was_copying |= Fields::of_pairs(shard.call({"IMPORT", "STATUS"})).text("phase") == "copying";
    const resp::Value reply = shard.call({"IMPORT", "END"});
    if (reply.is_error()) throw Failure("the cluster refuses IMPORT END: " + *error_in(reply));
    was_active = was_active || text_in(reply) == "1";
  }
  if (was_active) {
    environment.notice(was_copying ? "the copy was not finished, so keys are missing"
                                   : "the source was not asked whether all of its data has "
                                     "arrived; `holdfast compare` does that");
    environment.print(
        "The import has ended. The cluster keeps what it has got, and takes writes again.\n");
    return 0;
  }
  shards.hold_slots(environment);
  for (Cluster& shard : shards) release_held_deadlines(shard);
  shards.require_unmoved_slots();
  environment.print("The cluster follows no server, and no expiry is held back any more.\n");
  return 0;
}

}  // namespace holdfast::tools::importing
