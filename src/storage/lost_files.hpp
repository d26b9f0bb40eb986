#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "base/ids.hpp"
#include "storage/disk/disk.hpp"

// Detects and handles files of a data folder being deleted, moved or replaced while the node runs.
namespace holdfast::storage {

// Checks that DIR still has its identity file and its folder for snapshots; the error says what is
// missing. Returns the last index that the newest snapshot covers, or zero if there is none.
//
// Returns INT64_MAX if the folder for snapshots exists but can't be listed. That keeps the caller
// (see WalOptions::check_folder) from concluding that a snapshot was deleted.
std::expected<Index, std::string> check_folder(Disk& disk, const std::string& dir);

// Creates DIR and its folder for snapshots if they are missing. `directory` is the id of this
// node's data folder. Fails if DIR was replaced by a data folder with a different id.
[[nodiscard]] IoResult<void> remake_snapshot_dir(Disk& disk, const std::string& dir,
                                                 std::uint64_t directory);

}  // namespace holdfast::storage
