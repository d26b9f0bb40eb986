#pragma once

#include <string>
#include <vector>

#include "health/checks.hpp"

namespace holdfast::health {

// Reports that the leader lacks entries that were committed at `node`, and that `node` has set its
// old data aside in `folder`. The text appears both in a log message and in `holdfast doctor`.
Problem lost_writes_at(NodeId node, const std::string& folder);
// Reports that no leader can be elected, because the disks of `suspects` were put back, and the
// voters `down` are missing. This text appears in both places, too.
Problem blocked_by_put_back(const std::vector<NodeId>& suspects, const std::vector<NodeId>& down);
// Reports that files have vanished from a running node's data folder. `loss` says which.
Problem lost_files_at(NodeId node, const std::string& loss);

}  // namespace holdfast::health
