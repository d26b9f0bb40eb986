#pragma once

#include <expected>
#include <functional>
#include <string>

#include "storage/disk/disk.hpp"
#include "storage/disk/storage_error.hpp"
#include "storage/identity_file.hpp"

// Converts a data folder of the first release, in three steps:
//
//  1. Each segment of the log gets a converted copy beside it. The old files are only read.
//  2. When all copies are durable, the identity file is rewritten with kConvertedFolderVersion.
//  3. Each copy is renamed, and thereby replaces its segment.
//
// After a crash before step 2, the folder still has the old format, and the conversion begins
// again. After a later crash, step 3 is repeated.
//
// No directory is renamed and no file leaves its directory, so the folder and its `log` may be
// mount points or symbolic links. Snapshots are not converted, because their old format can still
// be read.
namespace holdfast::storage::legacy {

// Receives lines about the progress, for the server's log.
using Report = std::function<void(const std::string& line)>;

// Writes the converted copies, and replaces the identity file (steps 1 and 2 above). If the data is
// damaged or the disk is full, `dir` stays as it was. The argument `folder` is the content of the
// old identity file. `report` may be empty. REQUIRES: the caller holds the lock of `dir`.
[[nodiscard]] std::expected<void, StorageError> convert_folder(Disk& disk, const std::string& dir,
                                                               const IdentityFile& folder,
                                                               const Report& report);

// Replaces each log segment by its converted copy, if that is not done yet (step 3 above).
// REQUIRES: the new identity file is durable, and the caller holds the lock of `dir`.
[[nodiscard]] IoResult<void> finish_conversion(Disk& disk, const std::string& dir);

}  // namespace holdfast::storage::legacy
