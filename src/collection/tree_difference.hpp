#pragma once

#include <cstdint>
#include <vector>

#include "collection/tree.hpp"

namespace holdfast::collection {

// Estimates the bytes of the cells in `range`, including their blobs. Takes O(log n).
std::uint64_t bytes_of_cells(const Node* root, CellRange range);

// Finds the cells in which two versions of a tree differ. It skips the nodes that they share, level
// by level, so its time depends on the number of changed leaves and not on the size of the trees.
//
// The result includes every changed cell, but may also include unchanged ones. That happens in a
// long range without shared nodes, and for equal blobs at different addresses.
//
// Cooling replaces nodes without changing their cells. So ranges with stubs are compared by their
// digests, which may load the parts at their ends.
class TreeDifference {
 public:
  // Some cells of the older version were replaced by some of the newer one. One range may be empty.
  struct Splice {
    CellRange removed;
    CellRange added;
  };

  // See PartedTree::digest_of(). It may be null if the trees have no stubs.
  using DigestOf = std::uint64_t (*)(const Node* root, CellRange range);

  // The roots may be null. REQUIRES: both trees stay as they are while this object is used.
  TreeDifference(const Node* before, const Node* after, DigestOf digest_of = nullptr);

  bool is_complete() const { return gaps_.empty(); }
  // Continues the comparison for a few milliseconds at most. Returns the work done, measured in
  // cell comparisons. REQUIRES: !is_complete().
  std::uint64_t step();
  const std::vector<Splice>& splices() const { return splices_; }  // by ascending index

 private:
  // A pair of ranges that are still to be compared, node by node at `level`. Level -1 means cells.
  struct Gap {
    Splice cells;
    int level = 0;
  };

  std::uint64_t trim_equal_cells(Splice& cells) const;
  std::uint64_t trim_equal_digests(Splice& cells) const;

  const Node* before_;
  const Node* after_;
  DigestOf digest_of_;
  std::vector<Gap> gaps_;  // a stack, with the leftmost gap on top
  std::vector<Splice> splices_;
};

}  // namespace holdfast::collection
