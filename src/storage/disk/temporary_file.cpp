#include "storage/disk/temporary_file.hpp"

#include <tuple>

namespace holdfast::storage {
namespace {

IoResult<std::unique_ptr<File>> write_new_file(Disk& disk, const std::string& path,
                                               std::string_view bytes, std::uint64_t file_bytes) {
  auto file = disk.open(path, OpenMode::kCreate);
  if (!file) return file;
  if (file_bytes > bytes.size()) {
    if (auto done = (*file)->allocate(file_bytes); !done) return std::unexpected(done.error());
  }
  if (auto done = (*file)->write_at(0, bytes); !done) return std::unexpected(done.error());
  if (auto done = (*file)->sync(); !done) return std::unexpected(done.error());
  return file;
}

}  // namespace

IoResult<std::unique_ptr<File>> write_temporary(Disk& disk, const std::string& temporary,
                                                std::string_view bytes, std::uint64_t file_bytes) {
  auto file = write_new_file(disk, temporary, bytes, file_bytes);
  // Remove a partly written file to free its space. If the removal fails, the next start retries.
  if (!file) std::ignore = disk.remove(temporary);
  return file;
}

IoResult<void> rename_durably(Disk& disk, const std::string& temporary, const std::string& path) {
  if (auto done = disk.rename(temporary, path); !done) return done;
  return disk.sync_dir(parent_dir(path));
}

}  // namespace holdfast::storage
