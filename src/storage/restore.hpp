#pragma once

#include <expected>
#include <string>

#include "storage/data_folder.hpp"
#include "storage/snapshot/snapshot_store.hpp"

namespace holdfast::storage {

// The number of a restored snapshot is a multiple of this if the operator has asked for long
// numbers. Nodes compare that number before they begin a cluster, so they agree on this, too.
inline constexpr std::uint64_t kLongNumbersFactor = std::uint64_t{1} << 32;
constexpr bool asks_for_long_numbers(std::uint64_t snapshot_number) {
  return snapshot_number % kLongNumbersFactor == 0;
}

// The id of a restored shard's folder ends with 12 fixed bits and 20 bits of a checksum, which is
// the same for all shards of one backup or moment. So `holdfast shard add` can compare them.
inline constexpr std::uint64_t kBackupTagPrefix = 0xBAC;
constexpr std::uint64_t with_backup_tag(std::uint64_t random, std::uint64_t backup_checksum) {
  return (random << 32) | (kBackupTagPrefix << 20) | (backup_checksum & 0xFFFFF);
}
// Returns zero for a folder without a tag.
constexpr std::uint64_t backup_tag_of(std::uint64_t directory) {
  const std::uint64_t tag = directory & UINT32_MAX;
  return tag >> 20 == kBackupTagPrefix ? tag : 0;
}

// Creates the data folder DIR for a node of a new cluster, with `backup` as its first snapshot. The
// snapshot has the position, the number and the state of the backup, and no members: the cluster
// begins when its nodes start. Fails if DIR exists and is not empty.
//
// Verifies the whole backup file; an error names `path` and the damaged place. REQUIRES: the caller
// has checked that the contents of the file are a complete state.
//
// If the call is interrupted, no node can start with a part of the backup: DataFolder::open()
// refuses DIR, or treats it as a new folder.
[[nodiscard]] std::expected<Snapshot, StorageError> restore_backup(Disk& disk, File& backup,
                                                                   const std::string& path,
                                                                   const std::string& dir,
                                                                   const Identity& identity,
                                                                   bool long_numbers = false);

}  // namespace holdfast::storage
