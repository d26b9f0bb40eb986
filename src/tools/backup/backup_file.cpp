#include "tools/backup/backup_file.hpp"

#include <algorithm>
#include <utility>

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
  auto header = storage::read_snapshot(file, path, [&](std::string_view chunk) {
    is_newer = is_newer || kv::is_from_newer_version(chunk);
    const auto contents = reader.read(chunk);
    if (const auto* runs = contents ? std::get_if<std::vector<kv::Run>>(&*contents) : nullptr) {
      for (const kv::Run& run : *runs) {
        for (const kv::Pair& pair : run.pairs) visit(run.database, pair);
      }
    }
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
  return BackupSummary{std::move(*header), reader.header(), *size};
}

}  // namespace holdfast::tools
