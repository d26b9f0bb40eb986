#pragma once

#include <cstdint>
#include <functional>

#include "collection/leaf.hpp"

namespace holdfast::collection {

// One step of incremental defragmentation. It moves blocks of memory out of sparsely used pages, so
// that the allocator can release these pages. A block is moved by allocating a copy and freeing the
// original. No content changes, and blocks that collections share are not moved.
class Compaction {
 public:
  using IsSparse = std::function<bool(const void* block)>;

  // The step ends after about `blocks` blocks. `is_sparse` must outlive this object.
  Compaction(const IsSparse& is_sparse, std::uint64_t blocks)
      : is_sparse_(is_sparse), blocks_max_(blocks) {}

  // Whether the block is in a sparsely used page, so that the caller should move it. `block` may
  // point anywhere into the block.
  bool should_move(const void* block) {
    const bool is_sparse = is_sparse_(block);
    ++seen_;
    moved_ += is_sparse ? 1 : 0;
    return is_sparse;
  }
  // Counts other work against this step's budget, as if one block had been examined.
  void skip_block() { ++seen_; }
  bool is_spent() const { return seen_ >= blocks_max_; }
  std::uint64_t seen() const { return seen_; }
  std::uint64_t moved() const { return moved_; }

  // Starts to defragment a collection, or resumes at the `position` that end_collection() returned
  // in the previous step. The position counts cells across all trees of the collection, so each
  // step must pass these trees to compact_tree() in the same order.
  void begin_collection(std::uint64_t position) {
    first_ = position;
    passed_ = 0;
    has_stopped_ = false;
  }
  void compact_tree(Ref<Node>& root, std::uint64_t cells, const RelinkTwin& relink_twin);
  // A tree that can't use compact_tree() does its own traversal with these two functions. Call
  // enters() before each node, and skip the node if the result is false. Call pass() after each
  // visited leaf. `cells` is the number of cells in the subtree or leaf.
  bool enters(const Shared& node, std::uint64_t cells);
  void pass(std::uint64_t cells) { passed_ += cells; }
  // The position at which the next step must go on, or zero if the collection is done.
  std::uint64_t end_collection() const { return has_stopped_ ? passed_ : 0; }

 private:
  const IsSparse& is_sparse_;
  std::uint64_t blocks_max_;
  std::uint64_t seen_ = 0;
  std::uint64_t moved_ = 0;
  std::uint64_t first_ = 0;
  std::uint64_t passed_ = 0;
  bool has_stopped_ = false;
};

}  // namespace holdfast::collection
