#pragma once

#include <expected>
#include <string>

#include "cli/backup/backup_file.hpp"

namespace holdfast::cli {

// Writes the data of a node that is not running to the backup `path`: its newest snapshot and the
// whole log after it. The log may end with writes that were never acknowledged. If `until` is not
// zero, that entry and all later ones are left out.
std::expected<BackupSummary, storage::StorageError> back_up_folder(storage::Disk& disk,
                                                                   const std::string& folder,
                                                                   const std::string& path,
                                                                   Index until = {});

}  // namespace holdfast::cli
