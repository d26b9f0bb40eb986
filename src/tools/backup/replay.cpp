#include "tools/backup/replay.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "kv/machine/inline_chunk.hpp"
#include "raft/log.hpp"
#include "storage/data_folder.hpp"
#include "storage/legacy_formats.hpp"
#include "storage/log/recovery.hpp"
#include "storage/log/wal.hpp"
#include "storage/snapshot/snapshot_store.hpp"
#include "tools/backup/backup_file.hpp"
#include "tools/backup/damaged_keys.hpp"
#include "tools/backup/damaged_parts.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {

namespace {

constexpr std::size_t kStateChunkBytes = 256 << 10;

// The replies are not needed, because no client waits for them.
class IgnoredReplies : public kv::ApplyEvents {
  void applied(NodeId, Index, std::uint64_t, kv::Reply) override {}
  void gap(NodeId, Index, std::uint64_t) override {}
  void opened(NodeId, std::uint64_t, Index) override {}
};

// Lets the state machine execute one request, and then pause.
class OneRequest final : public IgnoredReplies {
 public:
  OneRequest() { interest.changes = true; }

  std::set<std::string> changed_keys;

 private:
  void applied(NodeId, Index, std::uint64_t, kv::Reply) override { is_done_ = true; }
  bool wants_pause_before(const kv::Call& /*request*/) override { return is_done_; }
  void changed(const kv::Origin&, std::optional<std::string_view> key) override {
    changed_keys.insert(key ? in_quotes(*key) : "all keys");
  }

  bool is_done_ = false;
};

Replay load_state(storage::File& file, const std::string& path, const std::string& origin,
                  std::unique_ptr<ReplayStorage> cold) {
  kv::StateBuilder builder({}, cold->prepare_loading(or_throw(file.size())));
  bool is_newer = false;
  auto header = storage::read_snapshot(file, path, [&](std::string_view chunk) {
    is_newer = kv::is_from_newer_version(chunk);
    return !is_newer && builder.add(chunk);
  });
  if (is_newer) throw TooNew(storage::too_new(path, "the state has a newer format").message);
  if (builder.has_stubs() && !cold->has_node_files()) throw_error(is_no_backup(path));
  raft::SnapshotMeta meta = or_throw(std::move(header)).meta;
  auto state = builder.finish();
  if (!state || state->applied_index() != meta.last.index) {
    throw_error(storage::incomplete_state(path));
  }
  return {std::move(*state), std::move(meta), origin, std::move(cold)};
}

// Unlike a node that starts, this neither changes nor deletes the values of cold files in the
// folder.
Replay load_snapshot_in(storage::Disk& disk, const std::string& folder, const Scratch& scratch) {
  const auto newest = or_throw(storage::SnapshotStore::open(disk, folder)).newest();
  auto cold = std::make_unique<ReplayStorage>(scratch, disk, folder);
  if (!newest) return {kv::StateMachine(), {}, folder, std::move(cold)};
  const auto file = or_throw(disk.open(newest->path, storage::OpenMode::kRead));
  return load_state(*file, newest->path, folder, std::move(cold));
}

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
                                        const Moment& moment, const std::string& spool_near) {
  bool has_damage = false;
  for (const BaseFile& base : archive.bases() | std::views::reverse) {
    const ArchiveSpan span = archive.span_of(base);
    if (!span.contains(moment)) continue;
    try {
      environment.notice("loading " + base.path);
      Replay replay = load_backup(*archive.open(base.path), base.path, {&environment, spool_near});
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

Replay::Replay(kv::StateMachine state, raft::SnapshotMeta end, std::string origin,
               std::unique_ptr<ReplayStorage> cold)
    : cold_(std::move(cold)),
      state_(std::move(state)),
      end_(std::move(end)),
      origin_(std::move(origin)) {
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
  const std::string_view payload = entry.kind == raft::EntryKind::kCommand ? entry.payload : "";
  do {
    cold_->loaded_values().take_damage();  // forgets the damage that earlier reads have met
    state_.apply(index, payload, ignored);
    if (state_.halt() != kv::Halt::kNone) apply_despite_damage(index, payload);
  } while (state_.is_inside_entry());
  if (executing != nullptr) *executing = 0;
  state_.take_dropped();  // frees what the entry has deleted
  end_.last = {index, entry.term};
  cold_->maybe_cool(state_);
}

// Executes the halted request as if the damaged keys did not exist. Then they get their unreadable
// values back. So a key stays lost until the log overwrites or deletes it, and an APPEND or HSET
// can't leave a part of its value. A damaged part of a list or stream is removed for good.
void Replay::apply_despite_damage(Index index, std::string_view payload) {
  std::vector<DamagedKey> absent;
  OneRequest request;
  while (state_.halt() != kv::Halt::kNone) {
    const kv::DamagedValue value = cold_->loaded_values().take_damage().at(0);
    if (!report_loss_ || state_.halt() == kv::Halt::kInsideRequest) throw halted_at(index, value);
    if (value.part) {
      if (!DamagedParts(state_, report_loss_).remove(value)) throw halted_at(index, value);
      has_placeholders_ = true;
    } else {
      std::vector<DamagedKey> taken = take_damaged_keys(state_, value);
      if (taken.empty()) throw halted_at(index, value);
      std::ranges::move(taken, std::back_inserter(absent));
    }
    cold_->loaded_values().take_damage();
    state_.apply(index, payload, request);
  }
  for (DamagedKey& key : absent) {
    report_loss_(fmt::format(
        "log entry {} was applied as if {} did not exist, and later results may depend on that",
        index.value(), key.name()));
    request.changed_keys.erase(in_quotes(key.stub->key()));
    put_back(state_, std::move(key));
  }
  if (request.changed_keys.empty()) return;
  report_loss_(fmt::format("log entry {} may have given wrong values to {}", index.value(),
                           fmt::join(request.changed_keys, ", ")));
}

Damage Replay::halted_at(Index index, const kv::DamagedValue& value) const {
  const std::string text =
      fmt::format("log entry {} needs the value of the key {}, which can't be read: {}",
                  index.value(), in_quotes(value.key), value.reason);
  if (!report_loss_) return unreadable(text);
  return Damage(fmt::format(
      "{}. That entry can't be applied without it. To save the state before it, add --until {}",
      text, index.value()));
}

Damage Replay::unreadable(const std::string& text) const {
  if (!cold_->has_node_files() || report_loss_) return Damage(text);
  return Damage(text +
                ". Use the folder of another node, or add --skip-damaged to save all other keys");
}

void Replay::save(storage::SnapshotDraft& draft, std::uint64_t number) {
  if (report_loss_) {
    for (const DamagedKey& key : take_damaged_keys(state_)) report_loss_("lost " + key.name());
    DamagedParts(state_, report_loss_).remove_all();
    if (has_placeholders_) DamagedParts::remove_placeholders(state_);
  }
  if (state_.cold_totals().saved_memory > kHotValueBytesMax) keep_out_of_memory(draft);
  storage::SnapshotEncoder encoder({number, end_});
  or_throw(draft.append(encoder.header()));
  const auto append = [&](std::string_view chunk) {
    or_throw(draft.append(or_throw(encoder.try_block(chunk))));
  };
  state_.begin_snapshot();
  while (state_.is_taking_snapshot()) {
    std::string chunk = state_.next_state_chunk(kStateChunkBytes);
    if (chunk.empty()) continue;
    if (state_.cold_totals().keys == 0) {
      append(chunk);
      continue;
    }
    const kv::InlineChunk source = kv::InlineChunk::of(std::move(chunk)).value();
    for (std::size_t part = 0; part < source.count(); ++part) {
      const auto with_values = source.make(part, *cold_);
      if (!with_values) throw unreadable(with_values.error());
      append(*with_values);
    }
  }
  or_throw(draft.append(encoder.footer()));
}

Replay load_backup(storage::File& file, const std::string& path, const Scratch& scratch) {
  return load_state(file, path, path, std::make_unique<ReplayStorage>(scratch));
}

Replay replay_folder(storage::Disk& disk, const std::string& folder, Index until,
                     const ReplayOptions& options, const Scratch& scratch) {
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
  auto log = or_throw(storage::Wal::open(disk, folder, {.identity = opened.identity()}));
  Replay replay = load_snapshot_in(disk, folder, scratch);
  replay.skip_damage(options.report_loss);
  log.restored.snapshot = replay.end();
  or_throw(storage::check_no_gap(folder, replay.end().last, log.restored));
  const Index snapshot = replay.end().last.index;
  const Index last = std::max(snapshot, log.restored.last_index());
  if (until && until <= snapshot) {
    throw Failure(
        fmt::format("the snapshot in {} already includes entry {}, so the state before that entry "
                    "is gone. The lowest value of --until for this folder is {}. The folder of "
                    "another node may have an older snapshot.",
                    folder, until.value(), snapshot.next().value()));
  }
  if (until > last.next()) throw log_is_too_short(folder, last, until);
  apply_log(std::move(log.restored), until, replay, options.executing);
  const Index end = replay.end().last.index;
  // Check again, because apply_log() ignores a log that conflicts with the snapshot.
  if (until > end.next()) {
    throw log_is_too_short(folder, end, until);
  }
  if (!end) throw Failure(folder + (until ? " has no data before entry 1" : " has no data yet"));
  return replay;
}

Replay replay_archive(Environment& environment, const Archive& archive, const Moment& moment,
                      const ReplayOptions& options, const std::string& spool_near) {
  auto loaded = load_best_base(environment, archive, moment, spool_near);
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
                                         local_time_text(replay.state().keyspace(0).unix_ms()));
    if (!options.stops_at_damage) {
      throw Damage(text + " To restore up to there and lose the rest, add --stop-at-damage.");
    }
    environment.notice(text + " All later ones are left out.");
  }
  return std::move(replay);
}

void save_moment(Environment& environment, const Archive& archive, const Moment& moment,
                 const ReplayOptions& options, storage::SnapshotDraft& draft,
                 const std::string& spool_near) {
  Replay replay = replay_archive(environment, archive, moment, options, spool_near);
  const raft::Position end = replay.end().last;
  const std::string name = fmt::format("{}-{}", end.index.value(), end.term.value());
  replay.save(draft, checksum(name, archive.head().cluster) | 1);
}

}  // namespace holdfast::tools
