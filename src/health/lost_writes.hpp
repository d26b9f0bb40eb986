#pragma once

#include <string>

#include "health/checks.hpp"

namespace holdfast::health {

// Reports that the node has moved its data to `folder`, because the leader lacked committed
// entries. Both the node's log and `holdfast doctor` use this text.
Problem lost_writes_at(NodeId node, const std::string& folder);
// `loss` says what is gone from the data folder of the running node.
Problem lost_files_at(NodeId node, const std::string& loss);

}  // namespace holdfast::health
