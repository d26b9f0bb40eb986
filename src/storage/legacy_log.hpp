#pragma once

#include <expected>
#include <string>

#include "storage/identity_file.hpp"
#include "storage/log/scan.hpp"

namespace holdfast::storage::legacy {

// Like read_log(), for a folder of the first release whose identity file is `folder`. The visitor
// gets entries and identity in the current format, but the offsets and sizes of the old files.
[[nodiscard]] std::expected<LogEnd, StorageError> read_old_log(Disk& disk, const std::string& dir,
                                                               const IdentityFile& folder,
                                                               LogVisitor& visitor);

}  // namespace holdfast::storage::legacy
