#pragma once

#include <string>

#include "tools/backup/replay.hpp"

namespace holdfast::tools {

// Returns the data of a node that is not running: its newest snapshot and the whole log after it.
// The log may end with writes that were never acknowledged. If `until` is not zero, that entry and
// all later ones are left out. Throws Failure.
Replay replay_folder(storage::Disk& disk, const std::string& folder, Index until = {},
                     std::atomic<std::uint64_t>* executing = nullptr);

}  // namespace holdfast::tools
