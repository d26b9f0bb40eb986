#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <span>

#include "collection/tree.hpp"

// Walks through the leaves and stubs of any tree. These functions read no part, and accept a null
// root.

namespace holdfast::collection {

// A leaf or a stub, and its place in a tree.
struct PlacedNode {
  const Node& node;
  CellRange cells;
  std::uint64_t weight = 0;
};

// Visits the leaves and stubs with cells in `range`, until `visit` returns false. It skips the
// inner nodes for which `enters` is false.
void for_each_node(const Node* root, CellRange range, Direction direction,
                   absl::FunctionRef<bool(const Inner&)> enters,
                   absl::FunctionRef<bool(const PlacedNode&)> visit);
// Does the same for the stubs alone. Its time does not depend on the number of leaves.
void for_each_stub(const Node* root, CellRange range, Direction direction,
                   absl::FunctionRef<bool(const Stub&, CellRange cells)> visit);
// Returns the index of the first cell in `range` that belongs to a stub, or range.end.
std::uint64_t first_cold_cell(const Node* root, CellRange range);

// Returns the leaf or stub with the cell `index`, and makes `index` relative to that node.
const Node& node_with(const Node& root, std::uint64_t& index);
// These two convert between a number of cells from the front and their weight. They estimate the
// share of the leaf or stub in which these cells end.
std::uint64_t weight_before(const Node* root, std::uint64_t index);
std::uint64_t cells_within(const Node* root, std::uint64_t weight);

// Finds these leaves and stubs, if they still follow each other in the tree. That is fast if their
// first cell is near the index `hint`. REQUIRES: `nodes` is not empty.
std::optional<CellRange> find_nodes(const Node* root, std::span<const Ref<Node>> nodes,
                                    std::uint64_t hint);

inline Ref<Node> share(const Node& node) {
  node.add_owner();
  return Ref<Node>(const_cast<Node*>(&node));
}

}  // namespace holdfast::collection
