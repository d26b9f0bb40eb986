#include "tools/backup/backup_file.hpp"

#include <algorithm>
#include <utility>

#include "base/overload.hpp"
#include "kv/shards/shard_state.hpp"

namespace holdfast::tools {

using storage::StorageError;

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

BackupSummary read_backup_head(storage::File& file, const std::string& path) {
  kv::StateReader reader;
  bool is_read = false;
  [[maybe_unused]] const auto ended =
      storage::read_snapshot(file, path, [&](std::string_view chunk) {
        is_read = !kv::is_from_newer_version(chunk) && reader.read(chunk);
        return false;
      });
  if (!is_read) return or_throw(read_backup(file, path));  // which names the cause
  return {or_throw(storage::read_snapshot_header(file, path)).header, reader.header(),
          or_throw(file.size())};
}

std::expected<BackupSummary, StorageError> visit_backup(storage::File& file,
                                                        const std::string& path,
                                                        const BackupVisitor& visitor) {
  kv::StateReader reader;
  bool is_newer = false;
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
      [&](const std::vector<kv::Run>& runs) { std::ranges::for_each(runs, take_run); }};
  auto header = storage::read_snapshot(file, path, [&](std::string_view chunk) {
    is_newer = is_newer || kv::is_from_newer_version(chunk);
    const auto contents = reader.read(chunk);
    if (contents) std::visit(take, *contents);
    return contents.has_value();
  });
  if (is_newer) {
    return std::unexpected(StorageError(StorageError::Kind::kForeign,
                                        path + " was written by a newer version of Holdfast, which "
                                               "is needed to read it."));
  }
  if (!header) return std::unexpected(header.error());
  const auto size = file.size();
  if (!size) return std::unexpected(size.error());
  if (!reader.is_complete() || reader.header().applied_index != header->meta.last.index) {
    return std::unexpected(storage::incomplete_state(path));
  }
  BackupSummary summary{std::move(*header), reader.header(), *size};
  summary.state.keys -= hidden_keys;
  return summary;
}

}  // namespace holdfast::tools
