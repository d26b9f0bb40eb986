#include "tools/backup/backup_file.hpp"

#include <algorithm>
#include <utility>
#include "kv/state/shard_state.hpp"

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
  kv::StateReader reader;
  bool is_newer = false;
  SlotSet hidden;
  std::uint64_t hidden_keys = 0;
  auto header = storage::read_snapshot(file, path, [&](std::string_view chunk) {
    is_newer = is_newer || kv::is_from_newer_version(chunk);
    const auto contents = reader.read(chunk);
    if (const auto* runs = contents ? std::get_if<std::vector<kv::Run>>(&*contents) : nullptr) {
      for (const kv::Run& run : *runs) {
        const bool is_hidden = run.database == 0 && hidden.contains(run.slot);
        for (const kv::Pair& pair : run.pairs)
          is_hidden ? void(hidden_keys += pair.is_complete ? 1 : 0) : visit(run.database, pair);
      }
    }
    if (kv::ShardState shards; contents && std::holds_alternative<kv::StateHeader>(*contents) &&
                               shards.restore(reader.header().shards))
      hidden = shards.hidden_slots();
    using Scripts = std::vector<kv::ScriptSource>;
    if (const auto* scripts = contents ? std::get_if<Scripts>(&*contents) : nullptr) {
      for (const kv::ScriptSource& script : *scripts) visit_script(script);
    }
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
