#pragma once

#include <cstdint>
#include <functional>

#include "collection/leaf.hpp"

namespace holdfast::collection {

// One step of a walk through the data that moves blocks of memory out of sparsely used pages, so
// that the allocator can give these pages back. To move a block is to allocate a copy and to free
// the original. No content changes, and blocks that collections share stay where they are.
class Compaction {
 public:
  using IsSparse = std::function<bool(const void* block)>;

  // The step ends after about `blocks` blocks. `is_sparse` must outlive this object.
  Compaction(const IsSparse& is_sparse, std::uint64_t blocks)
      : is_sparse_(is_sparse), blocks_max_(blocks) {}

  // The address may be anywhere in the block.
  bool should_move(const void* block) {
    const bool is_sparse = is_sparse_(block);
    ++seen_;
    moved_ += is_sparse ? 1 : 0;
    return is_sparse;
  }
  void skip_block() { ++seen_; }  // for other work that takes as long as to look at a block
  bool is_spent() const { return seen_ >= blocks_max_; }
  std::uint64_t seen() const { return seen_; }
  std::uint64_t moved() const { return moved_; }

  // A large collection takes several steps. Its trees are passed to compact_tree() in a fixed
  // order, and a position counts the cells of all of them.
  void begin_collection(std::uint64_t position) {
    first_ = position;
    passed_ = 0;
    has_stopped_ = false;
  }
  void compact_tree(Ref<Node>& root, std::uint64_t cells, const RelinkTwin& relink_twin);
  // Other kinds of trees ask whether to go into a node, and pass the cells of each entered leaf.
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
