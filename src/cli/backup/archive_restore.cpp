#include "cli/backup/archive_restore.hpp"

#include <fmt/format.h>

#include <iostream>
#include <ranges>
#include <thread>
#include <utility>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "cli/backup/replay.hpp"
#include "kv/machine/state_builder.hpp"
#include "server/entry_watch.hpp"

namespace holdfast::cli {

namespace {

// `backup --follow` is a little behind the cluster. If it seems to be running, this waits for a
// moment that has just passed.
void await_moment(storage::Disk& disk, Archive& archive, const Moment& moment) {
  constexpr std::uint64_t kRecentMs = 5'000;
  constexpr auto kPause = std::chrono::milliseconds(100);
  const std::uint64_t now_ms = unix_now_ms();
  if (moment.index || moment.unix_ms > now_ms || archive.head().complete_ms + kRecentMs < now_ms) {
    return;
  }
  const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(kRecentMs);
  while (archive.head().complete_ms < moment.unix_ms && std::chrono::steady_clock::now() < end) {
    std::this_thread::sleep_for(kPause);
    archive = Archive(disk, archive.dir());
  }
}

Replay load_base(storage::Disk& disk, const Archive& archive, const BaseFile& base) {
  std::cerr << "holdfast: loading " << base.path << "\n";
  kv::StateBuilder builder;
  bool is_newer = false;
  auto header = storage::read_snapshot(disk, base.path, [&](std::string_view chunk) {
    is_newer = kv::is_from_newer_version(chunk);
    return !is_newer && builder.add(chunk);
  });
  if (is_newer) throw BackupError(storage::too_new(base.path, "the state has a newer format"));
  raft::SnapshotMeta meta = or_throw(std::move(header)).meta;
  auto state = builder.finish();
  if (!state || state->applied_index() != meta.last.index) {
    throw BackupError(storage::incomplete_state(base.path));
  }
  archive.check_base(base, meta, state->cluster_time_ms());
  return {std::move(*state), std::move(meta), archive.dir()};
}

// Loads the newest base backup that is sound and leads to the moment. Returns the last entry that
// follows it without a gap, too.
std::pair<Replay, Index> load_best_base(storage::Disk& disk, const Archive& archive,
                                        const Moment& moment) {
  bool has_damage = false;
  for (const BaseFile& base : archive.bases() | std::views::reverse) {
    const ArchiveSpan span = archive.span_of(base);
    if (!span.contains(moment)) continue;
    try {
      return {load_base(disk, archive, base), span.last};
    } catch (const BackupError& error) {
      if (!error.is_damage()) throw;
      std::cerr << "holdfast: " << error.what() << "\n";
      has_damage = true;
    }
  }
  if (has_damage) {
    throw BackupError::damage(archive.dir() +
                              " has no sound base backup that leads to this moment.");
  }
  std::string ranges = archive.describe();
  ranges.pop_back();
  throw BackupError(fmt::format("{} does not have the state before {}; choose with --until:\n{}",
                                archive.dir(), moment.to_string(), ranges));
}

void apply_entries(const Archive& archive, const Moment& moment, Index last, Replay& replay) {
  constexpr std::uint64_t kShownEvery = 1024;
  if (moment.index) last = moment.index.prev();
  const Index base = replay.end().last.index;
  if (base == last) return;
  BackupProgress progress("applying the log");
  const auto apply = [&](const ArchivedEntry& next) {
    if (moment.is_reached_by(next.index, next.time_ms)) return false;
    CHECK(next.index == replay.end().last.index.next());
    replay.apply(next.entry);
    if (next.index.value() % kShownEvery == 0) progress.show(local_time_text(next.time_ms));
    return next.index < last;
  };
  archive.read(base.next(), apply, [](const BackupError& error) { throw error; });
}

void accept_damage(const BackupError& error, const Replay& replay, bool is_accepted) {
  const std::string text = fmt::format("{} The last sound entry is {}, at {}.", error.what(),
                                       replay.end().last.index.value(),
                                       local_time_text(replay.state().cluster_time_ms()));
  if (!is_accepted) {
    throw BackupError::damage(text +
                              " To restore up to there and lose the rest, add --stop-at-damage.");
  }
  std::cerr << "holdfast: " << text << " All later ones are left out.\n";
}

}  // namespace

void replay_archive(storage::Disk& disk, const std::string& dir, const ArchiveTarget& target,
                    storage::SnapshotDraft& draft) {
  Archive archive(disk, dir);
  const Moment moment = target.until.empty()
                            ? Moment{.index = archive.head().last.next()}
                            : read_moment_option("--until", target.until, archive.last_known());
  await_moment(disk, archive, moment);
  auto [replay, last] = load_best_base(disk, archive, moment);
  try {
    const server::EntryWatch watch([](const std::string& line) { std::cerr << line + "\n"; });
    apply_entries(archive, moment, last, replay);
  } catch (const BackupError& error) {
    if (!error.is_damage()) throw;
    accept_damage(error, replay, target.stops_at_damage);
  }
  const raft::Position end = replay.end().last;
  const std::string name = fmt::format("{}-{}", end.index.value(), end.term.value());
  replay.save(draft, checksum(name, archive.head().cluster) | 1);
}

}  // namespace holdfast::cli
