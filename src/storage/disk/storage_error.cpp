#include "storage/disk/storage_error.hpp"

namespace holdfast::storage {
namespace {

std::string_view advice(IoError::Kind kind) {
  switch (kind) {
    case IoError::Kind::kPermission:
      return "Run Holdfast as the file's owner, or give its user read and write access.";
    case IoError::Kind::kLocked:
      return "Another server is running on this data folder: stop it, or give each server its own "
             "folder.";
    case IoError::Kind::kNoSpace:
      return "Free some space on its file system.";
    case IoError::Kind::kNoDescriptor:
      return "Raise the limit of open files (ulimit -n, or fs.file-max).";
    case IoError::Kind::kIo:
      return "Check the disk.";
    case IoError::Kind::kExists:
    case IoError::Kind::kNotFound:
    case IoError::Kind::kOther:
      break;
  }
  return "Check the path.";
}

}  // namespace

StorageError::StorageError(const IoError& error)
    : StorageError(Kind::kIo, error.message() + ". " + std::string(advice(error.kind))) {}

StorageError damaged_at(const std::string& path, std::uint64_t offset, const std::string& reason) {
  return {StorageError::Kind::kDamaged,
          path + " at offset " + std::to_string(offset) + ": " + reason + "."};
}

HeaderFlaw HeaderFlaw::of_version(const std::string& kind_of_file, std::uint32_t found,
                                  std::uint32_t newest, bool is_changed) {
  constexpr std::uint32_t kVersionMax = 255;  // a higher number is made of random bytes
  const std::string has = "the " + kind_of_file + " has format version " + std::to_string(found);
  if (is_changed) return {has + " but the checksum of another version, so it was changed"};
  if (found > kVersionMax) return {"the " + kind_of_file + "'s header is damaged"};
  if (found <= newest) return {has + ", which does not belong here"};
  return {has + ", and this program knows none above " + std::to_string(newest), true};
}

StorageError HeaderFlaw::in(const std::string& path) const {
  return is_newer ? too_new(path, reason) : damaged_at(path, 0, reason);
}

StorageError too_new(const std::string& place, const std::string& reason) {
  return {StorageError::Kind::kForeign,
          place + ": " + reason + ". A newer version of Holdfast wrote it: use that version."};
}

}  // namespace holdfast::storage
