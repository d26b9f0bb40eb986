#pragma once

#include <optional>
#include <vector>

#include "tools/backup/store_archive.hpp"

namespace holdfast::tools {

// Decides where each log ends in the state before a time, or before `entry`, which has that time.
// Shards whose logs lack the moment are left out. If the entry has a flush, each shard ends before
// its own part of that flush. The user is told of all that can't be known exactly.
std::vector<Cut> cut_store(Environment& environment, StoreArchive& archive, std::uint64_t time_ms,
                           std::optional<Cut> entry);

}  // namespace holdfast::tools
