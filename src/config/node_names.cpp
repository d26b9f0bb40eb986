#include "config/node_names.hpp"

#include <string_view>

#include "base/integer.hpp"

namespace holdfast::config {

std::string certificate_name(NodeId node, const std::string& cluster_name) {
  return "node-" + std::to_string(node.value()) + (cluster_name.empty() ? "" : ".") + cluster_name;
}

std::optional<NodeId> certified_node(const std::string& name, const std::string& cluster_name) {
  const std::size_t begin = name.find('-') + 1;
  const auto id =
      parse_unsigned<std::uint64_t>(std::string_view(name).substr(begin, name.find('.') - begin));
  if (!id || certificate_name(NodeId(*id), cluster_name) != name) return std::nullopt;
  return NodeId(*id);
}

}  // namespace holdfast::config
