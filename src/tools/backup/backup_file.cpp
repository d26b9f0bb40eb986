#include "tools/backup/backup_file.hpp"

#include <algorithm>
#include <utility>

#include "base/overload.hpp"
#include "kv/shards/shard_state.hpp"

namespace holdfast::tools {

using storage::StorageError;

namespace {

// Drops the fields after the moves, which a newer version may have changed. The result is empty if
// the others can't be read.
std::string outline_of_shards(std::string_view encoded) {
  Reader in(encoded);
  const kv::ShardState shards{.own = in.id<ShardId>(),
                              .groups = kv::get_groups(in),
                              .slots = kv::SlotMap::decode(in),
                              .catalog_version = in.u64(),
                              .script_flushes = in.u64(),
                              .published = in.u64(),
                              .removed = kv::get_groups(in),
                              .moves = kv::Moves::decode(in)};
  if (!in.ok() || !kv::ShardState().restore(shards.encoded())) return {};
  return shards.encoded();
}

// Reads those fields of a newer state's first chunk that all versions keep in place.
kv::StateHeader outline_of_state(std::string_view chunk) {
  Reader in(chunk);
  in.u16();  // skips the chunk's version and kind
  kv::StateHeader state = kv::get_header(in);
  state.shards = outline_of_shards(state.shards);
  return state;
}

std::expected<BackupSummary, StorageError> summarize_newer(storage::SnapshotHeader header,
                                                           kv::StateHeader outline,
                                                           std::uint64_t bytes,
                                                           const std::string& path) {
  if (outline.applied_index != header.meta.last.index)
    return std::unexpected(storage::too_new(path, "the state begins with unknown fields"));
  return BackupSummary{std::move(header), std::move(outline), bytes, true};
}

}  // namespace

bool exists(storage::Disk& disk, const std::string& path) {
  const auto names = disk.list(storage::parent_dir(path));
  return names ? std::ranges::count(*names, path.substr(path.rfind('/') + 1)) > 0
               : disk.open(path, storage::OpenMode::kRead).has_value();
}

std::expected<BackupSummary, StorageError> read_backup(storage::File& file, const std::string& path,
                                                       const PairVisitor& visit,
                                                       const ScriptVisitor& visit_script) {
  return visit_backup(file, path, {.pair = visit, .script = visit_script});
}

BackupSummary read_backup_head(storage::File& file, const std::string& path, NewerState newer) {
  std::optional<kv::StateHeader> state;
  bool is_newer = false;
  [[maybe_unused]] const auto ended =
      storage::read_snapshot(file, path, [&](std::string_view chunk) {
        is_newer = kv::is_from_newer_version(chunk);
        if (is_newer && newer == NewerState::kAccepted) state = outline_of_state(chunk);
        if (kv::StateReader reader; !is_newer && reader.read(chunk)) state = reader.header();
        return false;
      });
  if (!state) return or_throw(read_backup(file, path));  // which names the cause
  return {or_throw(storage::read_snapshot_header(file, path)).header, std::move(*state),
          or_throw(file.size()), is_newer};
}

StorageError is_no_backup(const std::string& path) {
  return {StorageError::Kind::kForeign,
          path +
              " is the snapshot of a node with data-tiering, and lacks the values that are in "
              "that node's cold files. Make a backup of its folder with `holdfast backup --data`."};
}

std::expected<BackupSummary, StorageError> visit_backup(storage::File& file,
                                                        const std::string& path,
                                                        const BackupVisitor& visitor) {
  kv::StateReader reader;
  std::optional<kv::StateHeader> outline;  // set from the first chunk of a newer version on
  SlotSet slots = visitor.slots.value_or(SlotSet(SlotSpan()));
  std::uint64_t hidden_keys = 0;
  const auto take_run = [&](const kv::Run& run) {
    const bool is_hidden = run.database == 0 && !slots.contains(run.slot);
    for (const kv::Pair& pair : run.pairs) {
      if (is_hidden && pair.is_complete) ++hidden_keys;
      if (!is_hidden && visitor.pair) visitor.pair(run.database, pair);
    }
  };
  const Overload take{
      [&](const kv::StateHeader& state) {
        if (kv::ShardState shards; !visitor.slots && shards.restore(state.shards))
          slots.remove(shards.hidden_slots());
      },
      [&](const std::vector<kv::ScriptSource>& scripts) {
        if (visitor.script) std::ranges::for_each(scripts, visitor.script);
      },
      [&](const std::vector<kv::Session>& sessions) {
        if (visitor.session) std::ranges::for_each(sessions, visitor.session);
      },
      [&](const std::vector<kv::Run>& runs) { std::ranges::for_each(runs, take_run); },
      [](const std::vector<kv::ListedFile>& /*only_after_stubs*/) {}};
  auto header = storage::read_snapshot(file, path, [&](std::string_view chunk) {
    if (!outline && kv::is_from_newer_version(chunk))
      outline = reader.header().applied_index ? reader.header() : outline_of_state(chunk);
    if (outline) return visitor.newer == NewerState::kAccepted;
    const auto contents = reader.read(chunk);
    if (contents) std::visit(take, *contents);
    return contents.has_value();
  });
  if (outline && visitor.newer == NewerState::kRefused) {
    return std::unexpected(StorageError(StorageError::Kind::kForeign,
                                        path + " was written by a newer version of Holdfast, which "
                                               "is needed to read it."));
  }
  if (reader.has_stubs()) return std::unexpected(is_no_backup(path));
  if (!header) return std::unexpected(header.error());
  const auto size = file.size();
  if (!size) return std::unexpected(size.error());
  if (outline) return summarize_newer(std::move(*header), std::move(*outline), *size, path);
  if (!reader.is_complete() || reader.header().applied_index != header->meta.last.index) {
    return std::unexpected(storage::incomplete_state(path));
  }
  BackupSummary summary{std::move(*header), reader.header(), *size};
  summary.state.keys -= hidden_keys;
  return summary;
}

}  // namespace holdfast::tools
