#pragma once

#include <optional>
#include <vector>

#include "tools/backup/store_archive.hpp"

namespace holdfast::tools {

// Decides where to cut each shard's log to get the state before `time_ms`, or before `entry`, which
// has that time. Shards whose logs don't cover the moment are left out. If the entry has a flush,
// each shard is cut before its own part of that flush. Any uncertainty is reported to the user.
std::vector<Cut> cut_store(Environment& environment, StoreArchive& archive, std::uint64_t time_ms,
                           std::optional<Cut> entry);

}  // namespace holdfast::tools
