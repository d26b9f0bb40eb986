#pragma once

#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "storage/log/scan.hpp"

namespace holdfast::storage {

// Prepares a log for writing after read_log() has accepted it: removes incomplete files, seals the
// segment before the last one, removes a torn group at the end, and makes durable what was read. If
// a crash interrupts this, the next start repeats it. Returns the last segment, open for writing.
// Appends a line for the server's log to `notes` for each repair.
[[nodiscard]] IoResult<std::unique_ptr<File>> repair_log(Disk& disk, const std::string& dir,
                                                         const LogEnd& end,
                                                         std::vector<std::string>& notes);

// Checks that no entries are missing between the newest snapshot and the log. `last` is the last
// entry of the snapshot; its index is zero if there is no snapshot. Only this check detects that
// segments at the front of the log were lost: to read_log() they look like dropped ones.
[[nodiscard]] std::expected<void, StorageError> check_no_gap(const std::string& dir,
                                                             raft::Position last,
                                                             const raft::Restored& restored);

}  // namespace holdfast::storage
