#pragma once

#include <optional>
#include <string>

#include "base/ids.hpp"

namespace holdfast::config {

// The common name of a node's certificate: "node-3", or "node-3.shop" if --cluster-name is `shop`.
std::string certificate_name(NodeId node, const std::string& cluster_name);
// The node to which this common name belongs. Returns nullopt for every other name.
std::optional<NodeId> certified_node(const std::string& name, const std::string& cluster_name);

}  // namespace holdfast::config
