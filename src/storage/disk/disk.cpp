#include "storage/disk/disk.hpp"

#include "storage/disk/temporary_file.hpp"

namespace holdfast::storage {

std::string IoError::message() const {
  return operation + " " + path + ": " + detail;
}

IoResult<void> Disk::remove_durably(const std::string& path) {
  auto removed = remove(path);
  if (!removed && removed.error().kind != IoError::Kind::kNotFound) return removed;
  return sync_dir(parent_dir(path));
}

IoResult<void> File::write_parts_at(std::uint64_t offset, std::span<const std::string_view> parts) {
  for (const std::string_view part : parts) {
    if (auto done = write_at(offset, part); !done) return done;
    offset += part.size();
  }
  return {};
}

std::string parent_dir(const std::string& path) {
  const auto end = path.find_last_not_of('/');
  const auto slash = end == std::string::npos ? std::string::npos : path.rfind('/', end);
  if (slash == std::string::npos) return path.starts_with('/') ? "/" : ".";
  const auto last = path.find_last_not_of('/', slash);
  return last == std::string::npos ? "/" : path.substr(0, last + 1);
}

IoResult<void> create_durably(Disk& disk, const std::string& path, std::string_view bytes,
                              std::uint64_t file_bytes) {
  const std::string temporary = path + std::string(kTemporarySuffix);
  const auto file = write_temporary(disk, temporary, bytes, file_bytes);
  if (!file) return std::unexpected(file.error());
  return rename_durably(disk, temporary, path);
}

}  // namespace holdfast::storage
