#include "collection/tree_walk.hpp"

#include <algorithm>

namespace holdfast::collection {
namespace {

PlacedNode whole_tree(const Node& root) {
  if (root.level > 0) return {root, {0, as_inner(root).total.count}, as_inner(root).total.weight};
  const Leaf& leaf = as_leaf(root);
  const std::size_t blobs = leaf.blob_bytes(0, leaf.size).weight;
  return {root, {0, leaf.size}, leaf.bytes_of(leaf.size) + leaf.notes().saved_bytes + blobs};
}

struct NodeWalk {
  // Returns false if the walk has ended.
  bool descend(const PlacedNode& at) const {
    if (at.node.level == 0) return visit(at);
    const Inner& inner = as_inner(at.node);
    if (!enters(inner)) return true;
    const bool is_forward = direction == Direction::kForward;
    std::uint64_t edge = is_forward ? at.cells.begin : at.cells.end;
    for (std::size_t i = 0; i < inner.size; ++i) {
      const auto& [child, sum] = inner.children[is_forward ? i : inner.size - 1 - i];
      const CellRange cells =
          is_forward ? CellRange{edge, edge + sum.count} : CellRange{edge - sum.count, edge};
      edge = is_forward ? cells.end : cells.begin;
      if (is_forward ? cells.begin >= range.end : cells.end <= range.begin) return false;
      if (cells.end <= range.begin || cells.begin >= range.end) continue;
      if (!descend({*child, cells, sum.weight})) return false;
    }
    return true;
  }

  CellRange range;
  Direction direction;
  absl::FunctionRef<bool(const Inner&)> enters;
  absl::FunctionRef<bool(const PlacedNode&)> visit;
};

// Converts an amount of one sum of the first cells into another sum.
std::uint64_t convert(const Node* root, std::uint64_t amount, std::uint64_t Summary::*from,
                      std::uint64_t Summary::*to) {
  if (root == nullptr) return 0;
  const PlacedNode whole = whole_tree(*root);
  Summary sum{.count = whole.cells.size(), .weight = whole.weight};
  if (amount >= sum.*from) return sum.*to;
  std::uint64_t result = 0;
  for (const Node* node = root; node->level > 0;) {
    const Inner::Child* child = as_inner(*node).children.data();
    for (; amount >= child->sum.*from; ++child) {
      amount -= child->sum.*from;
      result += child->sum.*to;
    }
    node = child->node.get();
    sum = child->sum;
  }
  return result + amount * sum.*to / sum.*from;
}

bool enters_all(const Inner& /*inner*/) {
  return true;
}

}  // namespace

void for_each_node(const Node* root, CellRange range, Direction direction,
                   absl::FunctionRef<bool(const Inner&)> enters,
                   absl::FunctionRef<bool(const PlacedNode&)> visit) {
  if (root == nullptr || range.empty()) return;
  const PlacedNode whole = whole_tree(*root);
  if (range.begin < whole.cells.end) NodeWalk{range, direction, enters, visit}.descend(whole);
}

void for_each_stub(const Node* root, CellRange range, Direction direction,
                   absl::FunctionRef<bool(const Stub&, CellRange)> visit) {
  if (parts_below(root).weight == 0) return;
  for_each_node(
      root, range, direction, [](const Inner& inner) { return inner.total.parts.weight > 0; },
      [&](const PlacedNode& at) { return !is_stub(at.node) || visit(as_stub(at.node), at.cells); });
}

std::uint64_t first_cold_cell(const Node* root, CellRange range) {
  std::uint64_t first = range.end;
  for_each_stub(root, range, Direction::kForward, [&](const Stub& /*stub*/, CellRange cells) {
    first = std::max(range.begin, cells.begin);
    return false;
  });
  return first;
}

const Node& node_with(const Node& root, std::uint64_t& index) {
  const Node* node = &root;
  while (node->level > 0) {
    const Inner& inner = as_inner(*node);
    node = inner.children[inner.child_at(index)].node.get();
  }
  return *node;
}

std::uint64_t weight_before(const Node* root, std::uint64_t index) {
  return convert(root, index, &Summary::count, &Summary::weight);
}

std::uint64_t cells_within(const Node* root, std::uint64_t weight) {
  return convert(root, weight, &Summary::weight, &Summary::count);
}

std::optional<CellRange> find_nodes(const Node* root, std::span<const Ref<Node>> nodes,
                                    std::uint64_t hint) {
  if (root == nullptr) return std::nullopt;
  const std::uint64_t count = whole_tree(*root).cells.size();
  std::optional<std::uint64_t> begin;
  for (std::uint64_t reach = 1; !begin; reach *= 16) {
    const CellRange near{hint - std::min(hint, reach), hint + reach};
    for_each_node(root, near, Direction::kForward, enters_all, [&](const PlacedNode& at) {
      if (&at.node == nodes.front().get()) begin = at.cells.begin;
      return !begin;
    });
    if (!begin && near.begin == 0 && near.end >= count) return std::nullopt;
  }
  CellRange found{*begin, *begin};
  for_each_node(root, {*begin, count}, Direction::kForward, enters_all, [&](const PlacedNode& at) {
    if (&at.node != nodes.front().get()) return false;
    found.end = at.cells.end;
    nodes = nodes.subspan(1);
    return !nodes.empty();
  });
  return nodes.empty() ? std::optional(found) : std::nullopt;
}

}  // namespace holdfast::collection
