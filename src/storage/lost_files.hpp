#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "base/ids.hpp"
#include "storage/disk/disk.hpp"

// Handles the case that someone deletes, moves or replaces files in a running node's data folder.
namespace holdfast::storage {

// Checks that DIR still has its identity file and its folder for snapshots; the error says what is
// missing. Returns the last index that the newest snapshot covers, or zero if there is none.
//
// Returns INT64_MAX if the folder for snapshots exists but can't be listed. That keeps the caller
// (see WalOptions::check_folder) from concluding that a snapshot was deleted.
std::expected<Index, std::string> check_folder(Disk& disk, const std::string& dir);

// Creates the data folder `dir` and its subfolder for snapshots if they are missing. `directory` is
// the id that the data folder must have. Fails if `dir` now holds a data folder with another id.
[[nodiscard]] IoResult<void> remake_snapshot_dir(Disk& disk, const std::string& dir,
                                                 std::uint64_t directory);

}  // namespace holdfast::storage
