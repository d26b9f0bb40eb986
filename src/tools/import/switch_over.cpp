#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/planted.hpp"
#include "tools/import/evidence.hpp"
#include "tools/import/fence.hpp"
#include "tools/import/import.hpp"
#include "tools/import/servers.hpp"
#include "tools/import/source.hpp"
#include "tools/import/step_writer.hpp"

namespace holdfast::tools::importing {
namespace {

using namespace std::chrono_literals;

// The writers of the source wait for at most this long.
constexpr Duration kPauseMax = 10s;

// Throws ImportEnded if the cluster follows no server.
ImportRecord active_import(Cluster& cluster, Attempts attempts = {}) {
  ImportRecord record(cluster, attempts);
  if (!record.is_active()) throw ImportEnded("the import has ended");
  return record;
}

// Hands the right to write from the source to the cluster. The cluster is opened only behind the
// fence, at an offset that was read behind the fence. The pause only spares the writers errors, so
// it does no harm if it runs out.
class SwitchOver {
 public:
  SwitchOver(Environment& environment, Source& source, Cluster& cluster, Fence& fence)
      : environment_(environment), source_(source), cluster_(cluster), fence_(fence) {}

  int run();

 private:
  Attempts until(Instant end) {
    return {.patience = std::max<Duration>(end - environment_.now(), 1s), .is_deadline = true};
  }
  bool reaches(const Position& position, Instant end);
  void await_small_lag();
  Position stop_writers(Instant end);
  void open_cluster(const Position& last, Instant end);
  int give_up(const std::string& reason);

  Environment& environment_;
  Source& source_;
  Cluster& cluster_;
  Fence& fence_;
  bool may_be_open_ = false;  // the cluster, now or when a delayed command arrives
};

bool SwitchOver::reaches(const Position& position, Instant end) {
  for (Duration pause = 500us;; pause = std::min<Duration>(2 * pause, 20ms)) {
    const Position stored = active_import(cluster_, until(end)).position;
    if (stored.id == position.id && stored.offset >= position.offset) return true;
    if (environment_.now() >= end) return false;
    environment_.pause(pause);
  }
}

// Waits until the cluster is only a moment behind, so that the pause is short.
void SwitchOver::await_small_lag() {
  const Instant end = environment_.now() + 60s;
  for (Duration enough = 100ms;; enough += 50ms) {
    const Instant begin = environment_.now();
    if (!reaches(fence_.position(), end)) {
      throw Failure(
          "the cluster has not caught up within a minute, so nothing was changed. Is `holdfast "
          "import --follow` running? Add --follow to let this process follow too");
    }
    if (environment_.now() - begin <= enough) return;
  }
}

// Returns the position after the last write that the source will ever acknowledge.
Position SwitchOver::stop_writers(Instant end) {
  Position last;
  const auto catch_up = [&](Duration time) {
    const Position before = std::exchange(last, fence_.position());
    if (before.id == last.id && before.offset == last.offset) return;
    if (reaches(last, std::min(end, environment_.now() + time))) return;
    throw Failure("the cluster did not get the last writes in time");
  };
  const bool is_paused = fence_.pause(kPauseMax + 1s);
  if (is_paused) catch_up(kPauseMax);
  if (source_.is_failing_over()) throw Failure("the sentinels are replacing the master");
  // Redis looks at the fence before the pause, so each wait from here on rejects writers.
  fence_.raise();
  catch_up(is_paused ? 2s : kPauseMax);
  if (fence_.has_unchecked_scripts()) {
    fence_.stop_scripts();
    catch_up(1s);
  }
  fence_.save();
  return last;
}

// IMPORT END can't be called back. So once it may be under way, the only way is forward.
void SwitchOver::open_cluster(const Position& last, Instant end) {
  const Words words{"IMPORT", "END", last.id, std::to_string(last.offset)};
  try {
    cluster_.demand(words, until(end));
  } catch (const LinkLost& lost) {
    may_be_open_ = cluster_.group().may_be_executed();
    if (!may_be_open_) throw;
    environment_.notice(fmt::format(
        "the cluster may have been opened ({}). The source stays closed while all nodes are asked",
        lost.what()));
    cluster_.demand(words);
  } catch (const Failure& failure) {
    may_be_open_ = true;
    if (cluster_.group().may_be_executed()) throw;
    // The cluster also refuses the position if `holdfast import --end` has opened it.
    if (failure.error().code == resp::ErrorCode::kImportBehind) active_import(cluster_, until(end));
    may_be_open_ = false;
    throw;
  }
}

int SwitchOver::give_up(const std::string& reason) {
  environment_.forget_interruption();
  try {
    if (!may_be_open_ && fence_.may_be_lifted()) fence_.lift();
    fence_.end_pause();
  } catch (const Failure& failure) {
    environment_.notice(failure.what());
  }
  if (!fence_.may_stand()) {
    environment_.notice(reason +
                        ". Nothing was switched: the source takes writes as before. Try again");
    return std::to_underlying(Failure::Kind::kFailed);
  }
  environment_.notice(
      reason +
      ". The outcome is unknown: the cluster may take writes, so the source is left refusing "
      "them.\nRepeat this command to finish the switch-over. To go back instead, make sure that no "
      "client writes to the cluster, and send the source:\n" +
      fence_.undo_text());
  return std::to_underlying(Failure::Kind::kUnknown);
}

int SwitchOver::run() {
  await_small_lag();
  EvictionCheck(environment_, cluster_).check();
  fence_.take_turn();
  const Position early = active_import(cluster_).position;
  const Instant begin = environment_.now();
  Position last;
  try {
    last = planted(Bug::kSwitchOverBeforeLastWrite) ? early : stop_writers(begin + kPauseMax);
    environment_.stop_if_interrupted();
    open_cluster(last, begin + kPauseMax);
    if (planted(Bug::kSwitchOverBeforeLastWrite)) fence_.raise();
  } catch (const ImportEnded& ended) {
    may_be_open_ = true;
    if (fence_.may_stand()) return give_up(ended.what());
    fence_.end_pause();
    throw;
  } catch (const Failure& failure) {
    return give_up(failure.what());
  }
  const Duration pause = environment_.now() - begin;
  try {
    fence_.end_pause();
  } catch (const Failure&) {  // NOLINT(bugprone-empty-catch): the pause ends by itself
  }
  environment_.print(fmt::format(
      "Switched over at offset {}, with a pause of {} ms. Point your clients to the cluster.\n"
      "The source now refuses writes{}.\nTo undo that, send it:\n{}",
      last.offset, pause / 1ms,
      fence_.is_saved() ? ", also after a restart"
                        : ", until it is restarted: it could not save its settings",
      fence_.undo_text()));
  return 0;
}

}  // namespace

void require_switchable(const SourceInfo& about) {
  if (about.is_shard) {
    throw Failure(
        "the source has only a part of the keys of a Redis Cluster. Stop its writers, and import "
        "each of its masters without --follow");
  }
  if (about.is_replica()) {
    throw Failure(
        fmt::format("the source is a replica. Name its master {}:{}, whose writers must be stopped",
                    about.info.text("master_host"), about.info.text("master_port")));
  }
}

int confirm_switch_over(Environment& environment, Source& source, Cluster& cluster) {
  const ImportRecord record(cluster);
  if (!record.is_switched()) {
    throw Failure("the cluster follows no server. Run `holdfast import " + source.url() +
                  " --follow` first, or add --follow");
  }
  SourceInfo about;
  try {
    Link link = source.connect();
    about = ask_about(link);
  } catch (const LinkLost&) {  // NOLINT(bugprone-empty-catch): the source is no longer needed
  }
  const std::string done =
      fmt::format("The cluster was switched over from {} at offset {}, so nothing was changed.",
                  record.url, record.position.offset);
  const bool is_same = record.is_of(source, about);
  if (!is_same || (about.is_fenced == false && !about.is_replica())) {
    throw Failure(
        fmt::format("{} {}. {}", done,
                    is_same ? "But the source takes writes again, which the cluster does not get"
                            : "This server may have other data",
                    record.how_to_start_over()));
  }
  environment.print(done + "\n" + record.how_to_start_over() + ".\n");
  return 0;
}

int switch_over(Environment& environment, const Server& server, Cluster& cluster,
                const Options& options) {
  Source source(environment, server, options.sentinel_master);
  try {
    const ImportRecord record = active_import(cluster);
    Link link = source.connect();
    const SourceInfo about = ask_about(link);
    require_switchable(about);
    if (!record.newest().id.empty() && !about.info.fields.empty() &&
        !about.has_history(record.newest().id)) {
      throw Failure("the cluster follows " + record.url + ", and " + link.name() +
                    " has another history, so nothing was changed");
    }
    if (options.copies_users) copy_users(environment, link, cluster);
    name_differences(environment, link, about, cluster);
    Fence fence(environment, std::move(link), about);
    return SwitchOver(environment, source, cluster, fence).run();
  } catch (const ImportEnded&) {
    return confirm_switch_over(environment, source, cluster);
  }
}

int end_import(Environment& environment, Cluster& cluster) {
  const resp::Value reply = cluster.call({"IMPORT", "END"});
  if (reply.is_error()) throw Failure("the cluster refuses IMPORT END: " + *error_in(reply));
  if (text_in(reply) == "1") {
    environment.print(
        "The import has ended. The cluster keeps what it has got, and takes writes again.\n");
    return 0;
  }
  // The import of a file may have been killed while it held deadlines back.
  Link node = connect(cluster);
  for (const std::uint32_t database : databases_of(node)) {
    scan(node, database, [&](Words words) {
      words.insert(words.begin(), {"IMPORT", "RELEASE"});
      node.demand(words);
    });
  }
  environment.print("The cluster follows no server, and no expiry is held back any more.\n");
  return 0;
}

}  // namespace holdfast::tools::importing
