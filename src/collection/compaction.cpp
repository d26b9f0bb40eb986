#include "collection/compaction.hpp"

#include <memory>
#include <utility>

#include "collection/tree.hpp"

namespace holdfast::collection {

bool Compaction::enters(const Shared& node, std::uint64_t cells) {
  if (has_stopped_) return false;
  if (node.is_shared() || passed_ + cells <= first_) {
    passed_ += cells;
    return false;
  }
  has_stopped_ = is_spent() && passed_ > first_;
  return !has_stopped_;
}

void Compaction::compact_tree(Ref<Node>& root, std::uint64_t cells, const RelinkTwin& relink_twin) {
  if (!root || !enters(*root, cells)) return;
  if (root->level == 0) {
    if (is_stub(*root)) {
      skip_block();
    } else {
      Leaf::compact(root, *this, relink_twin);
    }
    passed_ += cells;
    return;
  }
  auto* inner = static_cast<Inner*>(root.get());
  if (should_move(inner)) {
    auto moved = std::make_unique<Inner>(inner->level, inner->tag);
    moved->size = inner->size;
    moved->total = inner->total;
    moved->keys = inner->keys;
    moved->children = std::move(inner->children);
    inner = moved.release();
    root = Ref<Node>(inner);
  }
  for (Inner::Child& child : std::span(inner->children).first(inner->size)) {
    compact_tree(child.node, child.sum.count, relink_twin);
  }
}

}  // namespace holdfast::collection
