#include "collection/tree.hpp"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/check.hpp"
#include "collection/block_size.hpp"

namespace holdfast::collection {
namespace {

constexpr std::size_t kInnerBytes = allocated_for(sizeof(Inner));

// The digest of a tree is the sum of its cells' digests. In a list, the cell at position i counts
// kOrderFactor^i times, modulo 2^64, so that the order matters. The sum of a whole tree then
// follows from the sums of its parts, however the cells are divided into leaves.
//
// Returns kOrderFactor^exponent.
std::uint64_t power(std::uint64_t exponent) {
  // For each hexadecimal digit of the exponent, by its position and value.
  static constexpr auto kPowers = [] {
    std::array<std::array<std::uint64_t, 16>, 16> powers{};
    std::uint64_t base = kOrderFactor;
    for (auto& row : powers) {
      std::uint64_t product = 1;
      for (std::uint64_t& entry : row) entry = std::exchange(product, product * base);
      base = product;
    }
    return powers;
  }();
  std::uint64_t result = 1;
  for (std::size_t i = 0; exponent != 0; exponent /= 16) result *= kPowers[i++][exponent % 16];
  return result;
}

// Each command asks for the weight of its collection, which a single leaf adds up from its blobs.
// So a long leaf with blobs gets a parent, which keeps the sum. A stub always has one.
template <Order kOrder>
bool needs_parent(const Node& node) {
  constexpr std::size_t kCellsMax = 64;
  if (is_stub(node)) return true;
  return (kOrder == Order::kSequence || node.tag == Leaf::kKeepsDigest) && node.level == 0 &&
         node.size > kCellsMax && as_leaf(node).has_blobs();
}

void add_notes(const Leaf& leaf, Summary& sum) {
  const Leaf::Notes notes = leaf.notes();
  sum.digest += notes.digest;
  sum.text += notes.text_bytes;
}

// The number of cells in the first half of a leaf, by their bytes. REQUIRES: leaf.size > 1.
std::size_t middle_of(const Leaf& leaf) {
  std::size_t middle = 1;
  while (middle + 1 < leaf.size && 2 * leaf.bytes_of(middle) < leaf.bytes_of(leaf.size)) ++middle;
  return middle;
}

}  // namespace

template <Order kOrder>
Summary Tree<kOrder>::join(const Summary& left, const Summary& right) {
  const std::uint64_t factor = kOrder == Order::kSequence ? power(left.count) : 1;
  return {left.count + right.count, left.bytes + right.bytes, left.digest + factor * right.digest,
          left.weight + right.weight, left.text + right.text};
}

template <Order kOrder>
std::size_t Tree<kOrder>::saved_in(const Leaf& leaf, std::size_t begin, std::size_t end) {
  std::size_t saved = 0;
  if constexpr (kPacks) {
    for (std::size_t i = begin; i < end; ++i) {
      if (const Cell cell = leaf[i]; cell.mark) saved += Packed::saved_bytes(cell);
    }
  }
  return saved;
}

template <Order kOrder>
std::uint64_t Tree<kOrder>::plain_digest(const Cell& cell) {
  if constexpr (kPacks) {
    if (cell.mark) return Packed::plain_digest(cell);
  }
  return cell.digest();
}

template <Order kOrder>
std::size_t Tree<kOrder>::text_bytes_of(const Cell& cell, std::uint8_t tag) {
  if constexpr (kOrder == Order::kSequence) {
    return PackedText::unpacked_bytes(cell.text(), cell.mark);
  } else if constexpr (kOrder == Order::kHashed) {
    return FieldCell::text_bytes(cell, tag == Leaf::kKeepsDigest);
  } else if constexpr (kPacks) {
    return Packed::text_bytes(cell);
  } else {
    return cell.text().size();
  }
}

template <Order kOrder>
Leaf::Notes Tree<kOrder>::notes_of(const Leaf& leaf, std::size_t begin, std::size_t end) {
  Leaf::Notes notes{.saved_bytes = saved_in(leaf, begin, end)};
  for (std::size_t i = begin; i < end && !kIsIndex; ++i) {
    const Cell cell = leaf[i];
    notes.text_bytes += text_bytes_of(cell, leaf.tag);
    if (cell.blob != nullptr) notes.text_bytes -= cell.blob->view().size();
    if (leaf.tag == Leaf::kKeepsDigest) notes.digest += plain_digest(cell);
  }
  return notes;
}

template <Order kOrder>
void Tree<kOrder>::replace_cells(Ref<Node>& leaf, std::size_t index, std::size_t removed,
                                 const NewCell* added) {
  if (kIsIndex) return Leaf::replace(leaf, index, removed, added);
  const Leaf::Notes all = as_leaf(*leaf).notes();
  const Leaf::Notes old = notes_of(as_leaf(*leaf), index, index + removed);
  Leaf::replace(leaf, index, removed, added);
  auto& changed = static_cast<Leaf&>(*leaf);
  const Leaf::Notes now = notes_of(changed, index, index + (added != nullptr ? 1 : 0));
  changed.set_notes({all.saved_bytes - old.saved_bytes + now.saved_bytes,
                     all.text_bytes - old.text_bytes + now.text_bytes,
                     all.digest - old.digest + now.digest});
}

template <Order kOrder>
Ref<Node> Tree<kOrder>::copy_cells(std::initializer_list<Leaf::Run> runs) {
  Ref<Node> copy = Leaf::copy(runs.begin()->leaf->tag, runs);
  static_cast<Leaf&>(*copy).set_notes(notes_of(as_leaf(*copy), 0, copy->size));
  return copy;
}

// Leaves out the memory of the leaf itself, and the text and the digest in its notes.
template <Order kOrder>
Summary Tree<kOrder>::sum_of(const Leaf& leaf, std::size_t begin, std::size_t end) {
  const auto blobs = kIsIndex ? Leaf::BlobBytes() : leaf.blob_bytes(begin, end);
  Summary sum{.count = end - begin,
              .bytes = blobs.memory,
              .weight = leaf.bytes_of(end) - leaf.bytes_of(begin) + saved_in(leaf, begin, end) +
                        blobs.weight,
              .text = blobs.text};
  if (kIsIndex || leaf.tag == Leaf::kKeepsDigest) return sum;
  std::uint64_t factor = 1;
  for (std::size_t i = begin; i < end; ++i) {
    sum.digest += factor * plain_digest(leaf[i]);
    if (kOrder == Order::kSequence) factor *= kOrderFactor;
  }
  return sum;
}

template <Order kOrder>
Summary Tree<kOrder>::sum_of(const Inner& inner) {
  Summary sum;
  for (std::size_t i = 0; i < inner.size; ++i) sum = join(sum, inner.children[i].sum);
  sum.bytes += kInnerBytes;
  return sum;
}

template <Order kOrder>
Summary Tree<kOrder>::sum_of(const Node& node) {
  if (node.level > 0) return sum_of(as_inner(node));
  if (kMayHaveParts && is_stub(node)) {
    const Stub::Cells& cells = as_stub(node).cells;
    return {cells.count, Stub::kBytes, cells.digest, cells.weight, cells.text};
  }
  Summary sum = sum_of(as_leaf(node), 0, node.size);
  sum.bytes += as_leaf(node).memory_bytes();
  add_notes(as_leaf(node), sum);
  return sum;
}

template <Order kOrder>
std::uint64_t Tree<kOrder>::first_key(const Node& node) {
  if (node.level > 0) return as_inner(node).keys[0];
  if (kMayHaveParts && is_stub(node)) return as_stub(node).cells.first.ms;
  return node.size > 0 ? key_of(as_leaf(node)[0]) : 0;
}

template <Order kOrder>
Inner& Tree<kOrder>::own(Ref<Node>& node) {
  auto& inner = static_cast<Inner&>(*node);
  if (!inner.is_shared()) return inner;
  auto* copy = new Inner(inner.level, inner.tag);
  copy->size = inner.size;
  copy->total = inner.total;
  copy->keys = inner.keys;
  std::copy_n(inner.children.begin(), inner.size, copy->children.begin());
  node = Ref<Node>(copy);
  return *copy;
}

template <Order kOrder>
Ref<Node>& Tree<kOrder>::own_path(const Cursor& at, Path& path) {
  Ref<Node>* node = &root_;
  for (std::size_t i = 0; i < at.height_; ++i) {
    path[i] = &own(*node);
    node = &path[i]->children[at.path_[i].child].node;
  }
  return *node;
}

// Updates what `inner` knows about a child.
template <Order kOrder>
void Tree<kOrder>::refresh(Inner& inner, std::size_t child) {
  const Node& node = *inner.children[child].node;
  inner.set_sum(child, sum_of(node));
  inner.keys[child] = first_key(node);
  if (kMayHaveParts &&
      (inner.total.parts.weight > 0 || is_stub(node) || parts_below(&node).weight > 0))
    inner.count_parts();
}

template <Order kOrder>
std::uint64_t Tree<kOrder>::bytes() const {
  if (!root_) return 0;
  if (root_->level > 0) return kInnerBytes + as_inner(*root_).total.bytes;
  const Leaf& leaf = as_leaf(*root_);
  return leaf.memory_bytes() + (kIsIndex ? 0 : leaf.blob_bytes(0, leaf.size).memory);
}

template <Order kOrder>
std::uint64_t Tree<kOrder>::weight() const {
  if (!root_) return 0;
  if (root_->level > 0) return as_inner(*root_).total.weight;
  const Leaf& leaf = as_leaf(*root_);
  return leaf_bytes() + leaf.notes().saved_bytes +
         (kIsIndex ? 0 : leaf.blob_bytes(0, leaf.size).weight);
}

template <Order kOrder>
std::uint64_t Tree<kOrder>::text_bytes() const {
  if (!root_) return 0;
  if (root_->level > 0) return as_inner(*root_).total.text;
  const Leaf& leaf = as_leaf(*root_);
  return leaf.notes().text_bytes + leaf.blob_bytes(0, leaf.size).text;
}

template <Order kOrder>
Summary Tree<kOrder>::sum() const {
  return root_ ? sum_of(*root_) : Summary();
}

template <Order kOrder>
Cursor Tree<kOrder>::at(std::uint64_t index) const {
  Cursor at;
  if (!root_) return at;
  const Node* node = root_.get();
  while (node->level > 0) {
    const Inner& inner = as_inner(*node);
    const std::size_t child = inner.child_at(index);
    at.descend(inner, child);
    node = inner.children[child].node.get();
  }
  at.leaf_ = &as_leaf(*node);
  at.slot_ = index;
  return at;
}

template <Order kOrder>
bool Tree<kOrder>::is_too_heavy(const Cursor& at, const NewCell& added) const {
  if (!kMayHaveParts || added.cell().blob == nullptr) return false;
  if (at.height_ == 0) return weight() + added.cell().weight() > kLeafWeightMax;
  const auto [parent, child] = at.path_[at.height_ - 1];
  return parent->children[child].sum.weight + added.cell().weight() > kLeafWeightMax;
}

template <Order kOrder>
void Tree<kOrder>::edit(const Cursor& at, std::size_t removed, const NewCell* added,
                        std::size_t leaf_bytes) {
  const std::size_t slot = at.slot_;
  if (added != nullptr && at.leaf_ != nullptr && at.leaf_->size > 1) {
    const Leaf& leaf = *at.leaf_;
    const std::size_t removed_bytes = leaf.bytes_of(slot + removed) - leaf.bytes_of(slot);
    if (leaf.bytes_of(leaf.size) - removed_bytes + added->leaf_bytes() + 2 > leaf_bytes ||
        is_too_heavy(at, *added)) {
      const std::uint64_t index = at.index();
      split(index);
      return edit(this->at(index), removed, added, leaf_bytes);
    }
  }

  if (!root_) root_ = Leaf::make(0);
  Path path;
  Ref<Node>& node = own_path(at, path);
  if (at.height_ == 0) {
    replace_cells(node, slot, removed, added);
    if (needs_parent<kOrder>(*root_)) add_root();
    return;
  }

  const auto leaf = [&]() -> const Leaf& { return as_leaf(*node); };
  Change change{.old = sum_of(leaf(), slot, slot + removed), .now = {}, .before = {.count = slot}};
  const bool is_replaced = removed == 1 && added != nullptr;
  change.moves_none = is_replaced || slot + removed == leaf().size;
  if (kOrder == Order::kSequence && !change.moves_none) change.before = sum_of(leaf(), 0, slot);
  const std::size_t old_memory = leaf().memory_bytes();
  add_notes(leaf(), change.old);
  replace_cells(node, slot, removed, added);
  change.now = sum_of(leaf(), slot, slot + (added != nullptr ? 1 : 0));
  change.now.bytes += leaf().memory_bytes() - old_memory;
  add_notes(leaf(), change.now);

  bool is_first = slot == 0;
  for (std::size_t i = at.height_; i-- > 0;) {
    const std::size_t child = at.path_[i].child;
    if (is_first) path[i]->keys[child] = first_key(*path[i]->children[child].node);
    is_first = is_first && child == 0;
    update(*path[i], child, change);
  }
}

// Updates the sum of a child in which one cell was inserted, erased or replaced. Then prepares
// `change` for the parent of `inner`.
template <Order kOrder>
void Tree<kOrder>::update(Inner& inner, std::size_t child, Change& change) {
  auto& [old, now, before, moves_none] = change;
  Summary sum = inner.children[child].sum;
  if (kOrder == Order::kSequence) {
    const std::uint64_t factor = power(before.count);
    // If no cells move, all others can be treated as if they were before the changed one. So
    // changes at the end of a list, which are frequent, need no sum of other cells.
    if (moves_none) before.digest = sum.digest - factor * old.digest;
    std::uint64_t after = sum.digest - before.digest - factor * old.digest;
    if (now.count > old.count) after *= kOrderFactor;
    if (now.count < old.count) after *= kInverseOrderFactor;
    sum.digest = before.digest + factor * now.digest + after;

    moves_none = moves_none && (now.count == old.count || child + 1 == inner.size);
    const bool is_last = child + 1 == inner.size;
    std::uint64_t count = before.count + (is_last ? inner.total.count - sum.count : 0);
    for (std::size_t i = 0; !is_last && i < child; ++i) count += inner.children[i].sum.count;
    for (std::size_t i = moves_none ? 0 : child; i-- > 0;)
      before = join(inner.children[i].sum, before);
    before.count = count;
  } else {
    sum.digest += now.digest - old.digest;
  }
  sum.count += now.count - old.count;
  sum.bytes += now.bytes - old.bytes;
  sum.weight += now.weight - old.weight;
  sum.text += now.text - old.text;
  inner.set_sum(child, sum);
}

template <Order kOrder>
void Tree<kOrder>::erase(const Cursor& at) {
  const bool is_small = at.height_ > 0 && at.leaf_->bytes_of(at.leaf_->size) < kLeafBytes / 3;
  if (!is_small) return edit(at, 1, nullptr, kLeafBytes);
  const auto [parent, child] = at.path_[at.height_ - 1];
  const bool may_merge = (child > 0 && can_merge(*parent, child - 1)) ||
                         (child + 1 < parent->size && can_merge(*parent, child));
  if (!may_merge && at.leaf_->size > 1) return edit(at, 1, nullptr, kLeafBytes);
  const std::uint64_t index = at.index();
  if (at.leaf_->size == 1) {
    cut(index, index + 1);
  } else {
    edit(at, 1, nullptr, kLeafBytes);
    merge(index);
  }
}

template <Order kOrder>
void Tree<kOrder>::erase(std::span<const std::uint64_t> indexes) {
  while (!indexes.empty()) {
    // Erases all cells of one leaf together, so that its digest is computed only once.
    const Cursor at = this->at(indexes.back());
    const std::uint64_t begin = indexes.back() - at.slot_;
    std::size_t rest = indexes.size();
    while (rest > 0 && indexes[rest - 1] >= begin) --rest;
    const auto slots = indexes.subspan(rest);
    indexes = indexes.first(rest);
    if (at.height_ > 0 && slots.size() == at.leaf_->size) {
      cut(begin, begin + slots.size());
      continue;
    }
    Path path;
    Ref<Node>& leaf = own_path(at, path);
    for (std::size_t i = slots.size(); i-- > 0;) replace_cells(leaf, slots[i] - begin, 1, nullptr);
    for (std::size_t i = at.height_; i-- > 0;) refresh(*path[i], at.path_[i].child);
    merge(begin);
  }
}

template <Order kOrder>
void Tree<kOrder>::add_root() {
  CHECK(root_->level < Cursor::kHeightMax);
  auto* inner =
      new Inner(static_cast<std::uint8_t>(root_->level + 1), is_stub(*root_) ? 0 : root_->tag);
  inner->size = 1;
  inner->children[0].node = std::exchange(root_, Ref<Node>(inner));
  refresh(*inner, 0);
}

template <Order kOrder>
void Tree<kOrder>::split(std::uint64_t index) {
  if (root_->level == 0 || root_->size == Inner::kSizeMax) add_root();
  split_below(own(root_), index, index == 0);
}

// Full nodes on the way are split first, so that there is room for another child. Cells are often
// added at one end only. Then a node is split there, so that the other nodes stay full. At the end
// of the tree, this makes an empty leaf for the new cell.
template <Order kOrder>
void Tree<kOrder>::split_below(Inner& inner, std::uint64_t index, bool at_front) {
  std::uint64_t below = index;
  std::size_t child = inner.child_at(below);
  const Node& node = *inner.children[child].node;
  const bool at_back = below == inner.children[child].sum.count;
  const bool is_leaf = node.level == 0;
  if (is_leaf || node.size == Inner::kSizeMax) {
    const std::size_t last = is_leaf ? node.size : node.size - 1u;
    const std::size_t middle = is_leaf ? middle_of(as_leaf(node)) : node.size / 2u;
    split_child(inner, child, at_front ? 1 : at_back ? last : middle);
    if (is_leaf) return;
    below = index;
    child = inner.child_at(below);
  }
  split_below(own(inner.children[child].node), below, at_front);
  refresh(inner, child);
}

template <Order kOrder>
void Tree<kOrder>::split_child(Inner& inner, std::size_t child, std::size_t at) {
  Ref<Node>& left = inner.children[child].node;
  const std::size_t old_memory = left->level == 0 ? as_leaf(*left).memory_bytes() : 0;
  Ref<Node> right;
  if (left->level == 0) {
    right = copy_cells({{&as_leaf(*left), at, left->size}});
    replace_cells(left, at, left->size - at, nullptr);
    Leaf::shrink(left);
  } else {
    Inner& from = own(left);
    auto* to = new Inner(from.level, from.tag);
    right = Ref<Node>(to);
    for (std::size_t i = at; i < from.size; ++i) {
      to->insert(to->size, from.keys[i], std::move(from.children[i]));
    }
    from.erase(at, from.size);
    if (kMayHaveParts && from.total.parts.weight > 0) {
      from.count_parts();
      to->count_parts();
    }
  }
  // A stream or a list that grows at its end keeps the whole leaf, whose digest stays the same.
  const bool keeps_all = right->size == 0;
  inner.insert(child + 1, 0, {std::move(right), {}});
  if (keeps_all) {
    Summary sum = inner.children[child].sum;
    sum.bytes = as_leaf(*left).memory_bytes() + (sum.bytes - old_memory);
    inner.set_sum(child, sum);
  } else {
    refresh(inner, child);
  }
  refresh(inner, child + 1);
}

template <Order kOrder>
void Tree<kOrder>::merge(std::uint64_t index) {
  if (root_ && root_->level > 0) merge_below(own(root_), index);
  while (root_ && root_->level > 0 && root_->size == 1) {
    if (needs_parent<kOrder>(*as_inner(*root_).children[0].node)) break;
    root_ = Ref<Node>(as_inner(*root_).children[0].node);
  }
}

template <Order kOrder>
void Tree<kOrder>::merge_below(Inner& inner, std::uint64_t index) {
  std::uint64_t below = index;
  std::size_t first = inner.child_at(below);
  while (first + 1 < inner.size && can_merge(inner, first)) merge_children(inner, first);
  while (first > 0 && can_merge(inner, first - 1)) merge_children(inner, --first);
  below = index;
  const std::size_t child = inner.child_at(below);
  if (inner.children[child].node->level == 0) return;
  merge_below(own(inner.children[child].node), below);
  refresh(inner, child);
}

// A merged node has some room left, so that it is not split again soon.
template <Order kOrder>
bool Tree<kOrder>::can_merge(const Inner& inner, std::size_t left) {
  const Node& a = *inner.children[left].node;
  const Node& b = *inner.children[left + 1].node;
  if (a.level > 0) return a.size + b.size <= Inner::kSizeMax * 3 / 4;
  if (kMayHaveParts) {
    const std::uint64_t weight =
        inner.children[left].sum.weight + inner.children[left + 1].sum.weight;
    if (weight > kLeafWeightMax * 3 / 4 || is_stub(a) || is_stub(b)) return false;
  }
  return as_leaf(a).bytes_of(a.size) + as_leaf(b).bytes_of(b.size) <= kLeafBytes * 3 / 4;
}

template <Order kOrder>
void Tree<kOrder>::merge_children(Inner& inner, std::size_t left) {
  Ref<Node>& a = inner.children[left].node;
  const Ref<Node>& b = inner.children[left + 1].node;
  if (a->level == 0) {
    a = copy_cells({{&as_leaf(*a), 0, a->size}, {&as_leaf(*b), 0, b->size}});
  } else {
    Inner& to = own(a);
    const Inner& from = as_inner(*b);
    for (std::size_t i = 0; i < from.size; ++i) {
      to.insert(to.size, from.keys[i], from.children[i]);
    }
    if (kMayHaveParts && from.total.parts.weight > 0) to.count_parts();
  }
  inner.erase(left + 1, left + 2);
  refresh(inner, left);
}

template <Order kOrder>
std::vector<Tree<kOrder>> Tree<kOrder>::cut(std::uint64_t begin, std::uint64_t end) {
  std::vector<Tree> removed;
  if (begin == end) return removed;
  const std::uint8_t old_tag = tag();
  if (begin == 0 && end == count()) {
    removed.push_back(std::exchange(*this, Tree(old_tag)));
  } else if (root_->level == 0) {
    removed.push_back(Tree(copy_cells({{&as_leaf(*root_), begin, end}})));
    replace_cells(root_, begin, end - begin, nullptr);
  } else {
    cut_below(own(root_), begin, end, removed);
    merge(begin);
    if (begin > 0) merge(begin - 1);
  }
  return removed;
}

// REQUIRES: at least one cell below `inner` stays, and the range has no part of a stub.
template <Order kOrder>
void Tree<kOrder>::cut_below(Inner& inner, std::uint64_t begin, std::uint64_t end,
                             std::vector<Tree>& removed) {
  for (std::size_t i = 0; i < inner.size && end > 0;) {
    Inner::Child& child = inner.children[i];
    const std::uint64_t count = child.sum.count;
    const std::uint64_t first = std::min(begin, count);
    const std::uint64_t last = std::min(end, count);
    begin -= first;
    end -= last;
    if (last - first == count) {
      removed.push_back(Tree(std::move(child.node)));
      inner.erase(i, i + 1);
      continue;
    }
    if (first < last) {
      if (child.node->level > 0) {
        cut_below(own(child.node), first, last, removed);
      } else {
        removed.push_back(Tree(copy_cells({{&as_leaf(*child.node), first, last}})));
        replace_cells(child.node, first, last - first, nullptr);
      }
      refresh(inner, i);
    }
    ++i;
  }
  if (kMayHaveParts && inner.total.parts.weight > 0) inner.count_parts();
}

template class Tree<Order::kSequence>;
template class Tree<Order::kSorted>;
template class Tree<Order::kHashed>;
template class Tree<Order::kIndex>;
template class Tree<Order::kMembers>;
template class Tree<Order::kEntries>;
template class Tree<Order::kPending>;
template class Tree<Order::kOwners>;

}  // namespace holdfast::collection
