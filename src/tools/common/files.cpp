#include "tools/common/files.hpp"

#include <fmt/format.h>

namespace holdfast::tools {

void throw_error(const storage::StorageError& error) {
  if (error.kind == storage::StorageError::Kind::kDamaged) throw Damage(error.message);
  throw Failure(error.message);
}

storage::SnapshotDraft make_spool(Environment& environment, const std::string& near) {
  std::vector<std::string> folders = environment.temporary_folders();
  if (!near.empty()) folders.insert(folders.begin(), {near, storage::parent_dir(near)});
  std::string failure;
  for (const std::string& folder : folders) {
    const std::string path = fmt::format("{}/holdfast-{:016x}.tmp", folder, environment.random());
    auto spool = storage::SnapshotDraft::create(environment.disk(), path);
    if (spool) {
      or_throw(environment.disk().remove(path));
      return std::move(*spool);
    }
    failure = spool.error().message();
  }
  throw Failure("can't make a temporary file (" + failure + "); set TMPDIR to a folder with room");
}

}  // namespace holdfast::tools
