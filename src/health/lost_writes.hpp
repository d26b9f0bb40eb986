#pragma once

#include <string>

#include "health/checks.hpp"

namespace holdfast::health {

// Reports that the node had committed entries that its leader lacks, and has set its old data aside
// in `folder`. Both the node's log and `holdfast doctor` use this text.
Problem lost_writes_at(NodeId node, const std::string& folder);
// Reports that files have vanished from a running node's data folder. `loss` says which.
Problem lost_files_at(NodeId node, const std::string& loss);

}  // namespace holdfast::health
