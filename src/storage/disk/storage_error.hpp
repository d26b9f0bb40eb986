#pragma once

#include <cstdint>
#include <string>

#include "storage/disk/disk.hpp"

namespace holdfast::storage {

// Why a data folder, a file in it, or a backup can't be opened or read.
struct StorageError {
  enum class Kind : std::uint8_t {
    // The operating system refused an operation: the file is not there or may not be accessed,
    // another server holds the folder's lock, the disk is full or fails.
    kIo,
    // The folder belongs to another node or cluster, to another version of Holdfast, or to another
    // program.
    kForeign,
    // Files are missing, incomplete or changed. A node must not start with them, because it would
    // forget votes and acknowledged writes; the server exits with code 3.
    kDamaged,
  };

  StorageError(Kind error_kind, std::string text) : kind(error_kind), message(std::move(text)) {}
  // Converts implicitly, so that a failed disk operation can be returned as it is. The kind is kIo.
  StorageError(const IoError& error);

  Kind kind;
  // Whole sentences for the operator: which file, what is wrong with it, and what to do.
  std::string message;
};

// A kDamaged error that names the byte of the file at which `reason` was found.
StorageError damaged_at(const std::string& path, std::uint64_t offset, const std::string& reason);

// Why the header of a segment or a snapshot can't be used.
struct HeaderFlaw {
  std::string reason;
  bool is_newer = false;  // a newer version of Holdfast has written the file, which may be intact

  // The flaw of a header that names the format version `found`, which this program can't read.
  // `is_changed` says that its checksum would be correct with a version that it can.
  static HeaderFlaw of_version(const std::string& kind_of_file, std::uint32_t found,
                               std::uint32_t newest, bool is_changed);
  StorageError in(const std::string& path) const;
};

// A kForeign error for a file that needs a newer version of Holdfast.
StorageError too_new(const std::string& place, const std::string& reason);

}  // namespace holdfast::storage
