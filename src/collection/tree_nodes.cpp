// The parts of a tree that don't depend on the order of its cells.

#include <algorithm>
#include <utility>

#include "base/work_meter.hpp"
#include "collection/block_size.hpp"
#include "collection/tree.hpp"

namespace holdfast::collection {
namespace {

// Destroys up to `count` nodes of the subtree, `node` last. Decrements `count` for each of them.
void destroy_nodes(Ref<Node>& node, std::size_t& count) {
  if (node->level > 0 && !node->is_shared()) {
    auto& inner = static_cast<Inner&>(*node);
    for (; inner.size > 0; --inner.size) {
      Ref<Node>& last = inner.children[inner.size - 1u].node;
      if (last) destroy_nodes(last, count);
      if (last) return;
    }
  }
  if (count == 0) return;
  node = {};
  --count;
}

}  // namespace

void count_visits(std::uint64_t elements) {
  count_work(Effort::kVisit, elements);
}

void Garbage::destroy_part(std::size_t count) {
  while (count > 0 && !nodes_.empty()) {
    destroy_nodes(nodes_.back(), count);
    if (!nodes_.back()) nodes_.pop_back();
  }
  for (; count > 0 && !steps_.empty(); --count) {
    if (!steps_.back()()) steps_.pop_back();
  }
}

void Garbage::add_whole(std::shared_ptr<const void> whole) {
  add_steps([kept = std::move(whole)] { return false; });
}

void Inner::insert(std::size_t index, std::uint64_t key, Child child) {
  const auto at = static_cast<std::ptrdiff_t>(index);
  std::move_backward(keys.begin() + at, keys.begin() + size, keys.begin() + size + 1);
  std::move_backward(children.begin() + at, children.begin() + size, children.begin() + size + 1);
  keys[index] = key;
  children[index] = {std::move(child.node), {}};
  set_sum(index, child.sum);
  ++size;
}

void Inner::erase(std::size_t begin, std::size_t end) {
  for (std::size_t i = begin; i < end; ++i) set_sum(i, {});
  const auto from = static_cast<std::ptrdiff_t>(end);
  const auto to = static_cast<std::ptrdiff_t>(begin);
  std::move(keys.begin() + from, keys.begin() + size, keys.begin() + to);
  std::move(children.begin() + from, children.begin() + size, children.begin() + to);
  for (const std::size_t old_size = size; end > begin; --end) {
    children[old_size - (end - begin)].node = {};
    --size;
  }
}

void Inner::count_parts() {
  PartTotals parts;
  for (const auto& [node, sum] : std::span(children).first(size)) {
    const PartTotals below =
        is_stub(*node) ? PartTotals{sum.weight, sum.bytes} : parts_below(node.get());
    parts.weight += below.weight;
    parts.memory += below.memory;
  }
  if (parts.weight > 0) parts.memory += allocated_for(sizeof(Inner));
  total.parts = parts;
}

std::size_t Inner::child_at(std::uint64_t& index) const {
  if (const std::uint64_t before_last = total.count - children[size - 1u].sum.count;
      index >= before_last) {
    index -= before_last;
    return size - 1u;
  }
  std::size_t child = 0;
  for (; index >= children[child].sum.count; ++child) {
    index -= children[child].sum.count;
  }
  return child;
}

std::uint64_t Cursor::index() const {
  std::uint64_t index = slot_;
  for (std::size_t i = 0; i < height_; ++i) {
    for (std::size_t child = 0; child < path_[i].child; ++child) {
      index += path_[i].node->children[child].sum.count;
    }
  }
  return index;
}

void Cursor::leave_leaf() {
  std::size_t level = height_;
  while (level > 0 && path_[level - 1].child + 1 == path_[level - 1].node->size) --level;
  if (level == 0) return;
  ++path_[level - 1].child;
  for (; level < height_; ++level) {
    const Step& above = path_[level - 1];
    path_[level] = {&as_inner(*above.node->children[above.child].node), 0};
  }
  const Step& last = path_[height_ - 1];
  leaf_ = &as_leaf(*last.node->children[last.child].node);
  slot_ = 0;
}

bool Cursor::previous() {
  if (slot_ > 0) return --slot_, true;
  std::size_t level = height_;
  while (level > 0 && path_[level - 1].child == 0) --level;
  if (level == 0) return false;
  --path_[level - 1].child;
  for (; level < height_; ++level) {
    const Step& above = path_[level - 1];
    const Inner& inner = as_inner(*above.node->children[above.child].node);
    path_[level] = {&inner, inner.size - 1u};
  }
  const Step& last = path_[height_ - 1];
  leaf_ = &as_leaf(*last.node->children[last.child].node);
  slot_ = leaf_->size - 1u;
  return true;
}

}  // namespace holdfast::collection
