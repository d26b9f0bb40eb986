#include "tools/backup/archive_restore.hpp"

#include <fmt/format.h>

#include <ranges>
#include <utility>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {

namespace {

// `backup --follow` is a little behind the cluster. If it seems to be running, this waits for a
// moment that has just passed.
void await_moment(Environment& environment, Archive& archive, const Moment& moment) {
  constexpr std::uint64_t kRecentMs = 5'000;
  constexpr auto kPause = std::chrono::milliseconds(100);
  const std::uint64_t now_ms = environment.unix_ms();
  if (moment.index || moment.unix_ms > now_ms || archive.head().complete_ms + kRecentMs < now_ms) {
    return;
  }
  const auto end = environment.now() + std::chrono::milliseconds(kRecentMs);
  while (archive.head().complete_ms < moment.unix_ms && environment.now() < end) {
    environment.pause(kPause);
    archive = Archive(environment.disk(), archive.dir(), now_ms);
  }
}

// Loads the newest base backup that is sound and leads to the moment. Returns the last entry that
// follows it without a gap, too.
std::pair<Replay, Index> load_best_base(Environment& environment, const Archive& archive,
                                        const Moment& moment) {
  bool has_damage = false;
  for (const BaseFile& base : archive.bases() | std::views::reverse) {
    const ArchiveSpan span = archive.span_of(base);
    if (!span.contains(moment)) continue;
    try {
      environment.notice("loading " + base.path);
      Replay replay = load_backup(*archive.open(base.path), base.path);
      archive.check_base(base, replay.end(), replay.state().cluster_time_ms());
      return {std::move(replay), span.last};
    } catch (const Failure& error) {
      if (!is_damage(error)) throw;
      environment.notice(error.what());
      has_damage = true;
    }
  }
  if (has_damage) {
    throw damage(archive.dir() + " has no sound base backup that leads to this moment.");
  }
  throw Failure(fmt::format("{} does not have the state before {}; choose with --until:\n{}",
                            archive.dir(), moment.to_string(), archive.describe()));
}

}  // namespace

Replay replay_archive(Environment& environment, const Archive& archive, const Moment& moment,
                      const ReplayOptions& options) {
  auto loaded = load_best_base(environment, archive, moment);
  Replay& replay = loaded.first;
  const Index last = moment.index ? moment.index.prev() : loaded.second;
  StatusLine line(environment);
  const auto apply = [&](const ArchivedEntry& next) {
    if (moment.is_reached_by(next.index, next.time_ms)) return false;
    CHECK(next.index == replay.end().last.index.next());
    replay.apply(next.entry, options.executing);
    if (line.is_due()) line.show("applying the log: " + local_time_text(next.time_ms));
    return next.index < last;
  };
  try {
    const Index base = replay.end().last.index;
    if (base != last) archive.read(base.next(), apply, [](const Failure& error) { throw error; });
  } catch (const Failure& error) {
    if (!is_damage(error)) throw;
    const std::string text = fmt::format("{} The last sound entry is {}, at {}.", error.what(),
                                         replay.end().last.index.value(),
                                         local_time_text(replay.state().cluster_time_ms()));
    if (!options.stops_at_damage) {
      throw damage(text + " To restore up to there and lose the rest, add --stop-at-damage.");
    }
    environment.notice(text + " All later ones are left out.");
  }
  return std::move(replay);
}

void save_moment(Environment& environment, const std::string& dir, const ReplayOptions& options,
                 storage::SnapshotDraft& draft) {
  Archive archive(environment.disk(), dir, environment.unix_ms());
  const Moment moment =
      options.until.empty()
          ? Moment{.index = archive.head().last.next()}
          : read_moment_option(environment, "--until", options.until, archive.last_known());
  await_moment(environment, archive, moment);
  Replay replay = replay_archive(environment, archive, moment, options);
  const raft::Position end = replay.end().last;
  const std::string name = fmt::format("{}-{}", end.index.value(), end.term.value());
  replay.save(draft, checksum(name, archive.head().cluster) | 1);
}

}  // namespace holdfast::tools
