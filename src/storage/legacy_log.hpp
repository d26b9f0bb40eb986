#pragma once

#include <expected>
#include <string>

#include "storage/identity_file.hpp"
#include "storage/log/scan.hpp"

namespace holdfast::storage::legacy {

// Like read_log(), but for a data folder of the first release. `folder` holds the contents of the
// file `dir`/identity. The visitor gets the entries and the identity in the current format. Offsets
// and sizes still refer to the old files.
[[nodiscard]] std::expected<LogEnd, StorageError> read_old_log(Disk& disk, const std::string& dir,
                                                               const IdentityFile& folder,
                                                               LogVisitor& visitor);

}  // namespace holdfast::storage::legacy
