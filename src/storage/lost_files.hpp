#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "base/ids.hpp"
#include "storage/disk/disk.hpp"

// Detects and handles files of a data folder being deleted, moved or replaced while the node runs.
namespace holdfast::storage {

// Returns the last index of the newest snapshot in DIR: zero if there is no snapshot, and INT64_MAX
// if the snapshots can't be listed. The error names the missing file or directory; see WalOptions.
std::expected<Index, std::string> check_folder(Disk& disk, const std::string& dir);

// Creates DIR and its folder for snapshots if they are missing. Fails if DIR now is a data folder
// with another id than `directory`.
[[nodiscard]] IoResult<void> remake_snapshot_dir(Disk& disk, const std::string& dir,
                                                 std::uint64_t directory);

}  // namespace holdfast::storage
