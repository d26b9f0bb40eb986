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

}  // namespace holdfast::storage
