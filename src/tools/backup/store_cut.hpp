#pragma once

#include <optional>
#include <vector>

#include "tools/backup/store_archive.hpp"

namespace holdfast::tools {

// Decides where to stop replaying each shard's log to get the state before `time_ms`.
//
// The user may name a log entry instead of a time. Then `entry` is set, and `time_ms` is its time.
// If the entry is a FLUSHALL or FLUSHDB, each shard stops before its own copy of that command.
//
// Shards whose logs don't cover the time are left out. Any uncertainty is reported to the user.
std::vector<Cut> cut_store(Environment& environment, StoreArchive& archive, std::uint64_t time_ms,
                           std::optional<Cut> entry);

}  // namespace holdfast::tools
