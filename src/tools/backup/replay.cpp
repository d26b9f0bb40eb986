#include "tools/backup/replay.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "kv/machine/state_builder.hpp"
#include "raft/log.hpp"
#include "replica/persistent_state.hpp"
#include "storage/data_folder.hpp"
#include "storage/legacy_formats.hpp"
#include "tools/backup/backup_file.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {

namespace {

constexpr std::size_t kStateChunkBytes = 256 << 10;

// The replies are not needed, because no client waits for them.
class IgnoredReplies final : public kv::ApplyEvents {
  void applied(NodeId, Index, std::uint64_t, kv::Reply) override {}
  void gap(NodeId, Index, std::uint64_t) override {}
  void opened(NodeId, std::uint64_t, Index) override {}
};

// Applies the log entries after the snapshot to `replay`, and stops before the entry `until`.
void apply_log(raft::Restored restored, Index until, Replay& replay,
               std::atomic<std::uint64_t>* executing) {
  const raft::Position snapshot = replay.end().last;
  const raft::Log log(restored.base, std::move(restored.entries));
  // Ignore a log that conflicts with the snapshot. That happens if the node crashed after receiving
  // the snapshot and before dropping its old log.
  if (log.term_at(snapshot.index) != snapshot.term) return;
  for (const raft::Entry& entry : log.from(snapshot.index.next())) {
    if (replay.end().last.index.next() == until) break;
    replay.apply({entry.term, entry.kind, entry.payload.view()}, executing);
  }
}

Failure log_is_too_short(const std::string& folder, Index last, Index until) {
  return Failure(
      fmt::format("the log in {} ends with entry {}, so it lacks entries before {}. Use the "
                  "folder of another node, or leave out --until to save what this one has.",
                  folder, last.value(), until.value()));
}

// Loads the newest undamaged base backup from which `moment` can be reached. Also returns the index
// up to which the archived log continues from that backup without a gap.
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
    } catch (const Damage& error) {
      environment.notice(error.what());
      has_damage = true;
    }
  }
  if (has_damage) {
    throw Damage(archive.dir() + " has no sound base backup that leads to this moment.");
  }
  throw Failure(fmt::format("{} does not have the state before {}; choose with --until:\n{}",
                            archive.dir(), moment.to_string(), archive.describe()));
}

}  // namespace

bool raises_to_newer_rules(const replica::EntryView& entry) {
  Reader in(entry.payload);
  if (entry.kind != raft::EntryKind::kCommand || !kv::get_entry_header(in)) return false;
  while (const auto batch = kv::get_validated_batch(in)) {
    const auto* raised = std::get_if<kv::RaiseRules>(&*batch);
    if (raised != nullptr && kv::are_newer(raised->version, kv::kRules)) return true;
  }
  return false;
}

Replay::Replay(kv::StateMachine state, raft::SnapshotMeta end, std::string origin)
    : state_(std::move(state)), end_(std::move(end)), origin_(std::move(origin)) {
  end_.terms.clear();  // backups don't need the terms, so apply() does not update them
}

void Replay::apply(const replica::EntryView& entry, std::atomic<std::uint64_t>* executing) {
  if (raises_to_newer_rules(entry))
    throw TooNew(origin_ + " was written by a newer version of Holdfast. Use that version.");
  const Index index = end_.last.index.next();
  if (entry.kind == raft::EntryKind::kMembership) {
    if (auto members = raft::decode_membership(entry.payload))
      end_.membership = std::move(*members);
  }
  IgnoredReplies ignored;
  if (executing != nullptr) *executing = index.value();
  state_.apply(index, entry.kind == raft::EntryKind::kCommand ? entry.payload : "", ignored);
  if (executing != nullptr) *executing = 0;
  state_.take_dropped();  // frees what the entry has deleted
  end_.last = {index, entry.term};
}

void Replay::save(storage::SnapshotDraft& draft, std::uint64_t number) {
  storage::SnapshotEncoder encoder({number, end_});
  or_throw(draft.append(encoder.header()));
  state_.begin_snapshot();
  while (state_.is_taking_snapshot()) {
    const std::string chunk = state_.next_state_chunk(kStateChunkBytes);
    if (!chunk.empty()) or_throw(draft.append(or_throw(encoder.try_block(chunk))));
  }
  or_throw(draft.append(encoder.footer()));
}

Replay load_backup(storage::File& file, const std::string& path) {
  kv::StateBuilder builder;
  bool is_newer = false;
  auto header = storage::read_snapshot(file, path, [&](std::string_view chunk) {
    is_newer = kv::is_from_newer_version(chunk);
    return !is_newer && builder.add(chunk);
  });
  if (is_newer) throw TooNew(storage::too_new(path, "the state has a newer format").message);
  raft::SnapshotMeta meta = or_throw(std::move(header)).meta;
  auto state = builder.finish();
  if (!state || state->applied_index() != meta.last.index) {
    throw_error(storage::incomplete_state(path));
  }
  return {std::move(*state), std::move(meta), path};
}

Replay replay_folder(storage::Disk& disk, const std::string& folder, Index until,
                     std::atomic<std::uint64_t>* executing) {
  const auto identity = or_throw(storage::read_identity(disk, folder));
  if (!identity) throw Failure(folder + " is not a node's data folder");
  // Refuse a folder in the old format. DataFolder::open() would convert the folder, which would
  // make it unusable for the old release.
  if (identity->version == storage::legacy::kOldFolderVersion) {
    throw Failure(folder +
                  " was written by the first release of Holdfast. Start `holdfast server` once on "
                  "it, or on a copy of it, which converts the folder. Then make the backup.");
  }
  const auto opened = or_throw(storage::DataFolder::open(disk, folder, identity->identity));
  auto stored =
      or_throw(replica::open_persistent_state(disk, folder, {.identity = opened.identity()}, {}));
  const Index snapshot = stored.restored.snapshot.last.index;
  const Index last = std::max(snapshot, stored.restored.last_index());
  if (until && until <= snapshot) {
    throw Failure(
        fmt::format("the snapshot in {} already includes entry {}, so the state before that entry "
                    "is gone. The lowest value of --until for this folder is {}. The folder of "
                    "another node may have an older snapshot.",
                    folder, until.value(), snapshot.next().value()));
  }
  if (until > last.next()) throw log_is_too_short(folder, last, until);
  Replay replay(std::move(stored.initial.state).value_or(kv::StateMachine()),
                stored.restored.snapshot, folder);
  apply_log(std::move(stored.restored), until, replay, executing);
  const Index end = replay.end().last.index;
  // Check again, because apply_log() ignores a log that conflicts with the snapshot.
  if (until > end.next()) {
    throw log_is_too_short(folder, end, until);
  }
  if (!end) throw Failure(folder + (until ? " has no data before entry 1" : " has no data yet"));
  return replay;
}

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
    if (base != last) archive.read(base.next(), apply, [](const Damage& error) { throw error; });
  } catch (const Damage& error) {
    const std::string text = fmt::format("{} The last sound entry is {}, at {}.", error.what(),
                                         replay.end().last.index.value(),
                                         local_time_text(replay.state().cluster_time_ms()));
    if (!options.stops_at_damage) {
      throw Damage(text + " To restore up to there and lose the rest, add --stop-at-damage.");
    }
    environment.notice(text + " All later ones are left out.");
  }
  return std::move(replay);
}

void save_moment(Environment& environment, const Archive& archive, const Moment& moment,
                 const ReplayOptions& options, storage::SnapshotDraft& draft) {
  Replay replay = replay_archive(environment, archive, moment, options);
  const raft::Position end = replay.end().last;
  const std::string name = fmt::format("{}-{}", end.index.value(), end.term.value());
  replay.save(draft, checksum(name, archive.head().cluster) | 1);
}

}  // namespace holdfast::tools
