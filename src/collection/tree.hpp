#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "collection/compaction.hpp"
#include "collection/leaf.hpp"
#include "collection/packed_cells.hpp"
#include "collection/stub.hpp"

namespace holdfast::collection {

// All collections are stored as trees of this kind: a B+ tree whose leaves are packed blocks of
// cells (see Leaf). A small collection is a single leaf, as compact as a listpack of Redis. Every
// inner node knows how many cells are below each of its children. So a position, a rank or the
// length of a range takes O(log n), also in the middle of a list.
//
// Nodes count their owners, and a node with several owners never changes. clone() therefore only
// copies the pointer to the root. A later change copies the nodes on the path from the root to the
// changed leaf and shares all others. So a snapshot can be read while the collection changes, and
// nothing ever waits for a copy of a whole collection.
//
// Destroying a large tree takes time for each leaf. This can happen on another thread, or in steps:
// see Garbage.

// The order of the cells in a tree.
enum class Order : std::uint8_t {
  kSequence,  // decided by the user of the tree; the digest depends on it
  kSorted,    // by the bytes of the cells; cells with the same first 8 bytes may have another order
  kHashed,    // by FieldCell::key(), and then by key, if the tag is Leaf::kKeepsDigest
  kIndex,     // as kSorted with 4 bytes; the blobs belong to another tree, and count as its memory
  kMembers,   // by MemberCell::key(), and then by name
  kEntries,   // by the ids of EntryCell
  kPending,   // by the ids of PendingCell
  kOwners,    // by OwnerCell::key(), and then by name and id
};

// The class that reads the packed cells of a tree, or void.
template <Order kOrder>
using PackedCell = std::tuple_element_t<
    std::to_underlying(kOrder),
    std::tuple<void, void, FieldCell, void, MemberCell, EntryCell, PendingCell, OwnerCell>>;

// Multiplies digests where the order of the elements matters.
inline constexpr std::uint64_t kOrderFactor = 0x9e3779b97f4a7c15;
inline constexpr std::uint64_t kInverseOrderFactor = 0xf1de83e19937733d;
static_assert(kOrderFactor * kInverseOrderFactor == 1);

// The cells of a tree with the indexes from `begin` up to `end`, which is excluded.
struct CellRange {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;

  std::uint64_t size() const { return end - begin; }
  bool empty() const { return begin == end; }
};

// The sums over all cells below a child. A parent stores them beside its pointer to the child.
struct Summary {
  std::uint64_t count = 0;   // of cells
  std::uint64_t bytes = 0;   // of memory
  std::uint64_t digest = 0;  // of the contents, whatever the shape of the tree
  std::uint64_t weight = 0;  // see Tree::weight()
  std::uint64_t text = 0;    // see Tree::text_bytes()
};

// The sums over the stubs below a node; see PartedTree.
struct PartTotals {
  std::uint64_t weight = 0;  // of their cells
  std::uint64_t memory = 0;  // of the stubs, and of the inner nodes above them
};

struct Inner : Node {
  static constexpr std::size_t kSizeMax = 31;  // so that a node fits into a block of 1,792 bytes

  struct Child {
    Ref<Node> node;
    Summary sum;
  };

  Inner(std::uint8_t inner_level, std::uint8_t inner_tag) : Node(inner_level, inner_tag) {}

  void insert(std::size_t index, std::uint64_t key, Child child);
  void erase(std::size_t begin, std::size_t end);
  // Replaces the sum of a child, and updates the totals.
  void set_sum(std::size_t child, const Summary& sum) {
    Summary& old = children[child].sum;
    total = {total.count + sum.count - old.count, total.bytes + sum.bytes - old.bytes,
             total.weight + sum.weight - old.weight, total.text + sum.text - old.text, total.parts};
    old = sum;
  }
  // Updates total.parts. Must be called after the stubs below this node have changed.
  void count_parts();

  // The child with the cell `index`, which becomes the index below that child. The last child also
  // has the position after all cells.
  std::size_t child_at(std::uint64_t& index) const;

  // The sums over all children, which nearly every command asks for.
  struct Total {
    std::uint64_t count = 0;
    std::uint64_t bytes = 0;
    std::uint64_t weight = 0;
    std::uint64_t text = 0;
    PartTotals parts = {};
  };
  Total total;
  std::array<std::uint64_t, kSizeMax> keys{};  // the first bytes of the first cell below each child
  std::array<Child, kSizeMax> children;
};

inline const Inner& as_inner(const Node& node) {
  return static_cast<const Inner&>(node);
}

// `root` may be null, and must not be a stub.
inline PartTotals parts_below(const Node* root) {
  return root == nullptr || root->level == 0 ? PartTotals() : as_inner(*root).total.parts;
}

// The position of a cell in a tree, or the position after the last one. Valid until the tree
// changes.
class Cursor {
 public:
  bool at_end() const { return leaf_ == nullptr || slot_ == leaf_->size; }
  Cell operator*() const { return (*leaf_)[slot_]; }  // REQUIRES: !at_end()
  // The number of cells before this position.
  std::uint64_t index() const;
  // Moves to the next cell, or to the end. REQUIRES: !at_end().
  void next() {
    if (++slot_ == leaf_->size) leave_leaf();
  }
  // Moves to the previous cell. Returns false if there is none.
  bool previous();

 private:
  template <Order>
  friend class Tree;
  // Trees are far lower, since two neighbouring nodes have at least 24 children together.
  static constexpr std::size_t kHeightMax = 16;

  struct Step {
    const Inner* node;
    std::size_t child;
  };

  void descend(const Inner& inner, std::size_t child) { path_[height_++] = {&inner, child}; }
  // Moves from the end of a leaf to the beginning of the next one, if there is one.
  void leave_leaf();

  std::array<Step, kHeightMax> path_;  // from the root; only the first height_ ones are set
  std::size_t height_ = 0;
  const Leaf* leaf_ = nullptr;
  std::size_t slot_ = 0;
};

// Nodes that no collection needs any more. An owner of large collections keeps them here and
// destroys them in steps, or on another thread.
class Garbage {
 public:
  void add(Ref<Node> node) {
    if (node) nodes_.push_back(std::move(node));
  }
  void add(Garbage other) {
    for (Ref<Node>& node : other.nodes_) nodes_.push_back(std::move(node));
    for (auto& step : other.steps_) add_steps(std::move(step));
  }
  // These two take other structures. Each call of step() frees one block, and returns whether more
  // are left.
  void add_steps(std::function<bool()> step) { steps_.push_back(std::move(step)); }
  void add_whole(std::shared_ptr<const void> whole);
  bool empty() const { return nodes_.empty() && steps_.empty(); }
  // Destroys up to `count` nodes, which have at most 16 KiB each, and their blobs.
  void destroy_part(std::size_t count);

 private:
  std::vector<Ref<Node>> nodes_;
  std::vector<std::function<bool()>> steps_;
};

// Counts the work of visiting so many elements; see WorkMeter.
void count_visits(std::uint64_t elements);

enum class Direction : bool { kForward, kBackward };

// Calls visit(value). A visitor can return false to stop. One that returns nothing never stops.
template <class Visit, class Value>
bool continues(const Visit& visit, const Value& value) {
  if constexpr (std::is_void_v<std::invoke_result_t<const Visit&, const Value&>>) {
    visit(value);
    return true;
  } else {
    return visit(value);
  }
}

template <Order kOrder>
class Tree {
 public:
  // A leaf is split when it would need more memory than this. With the headers, a full leaf is a
  // block of 12 KiB in a list. Other leaves are smaller, because cells are inserted in their
  // middle.
  static constexpr std::size_t kLeafBytes =
      (kOrder == Order::kSequence ? 12 << 10 : 2 << 10) -
      Leaf::fixed_bytes(kOrder == Order::kHashed ? Leaf::kKeepsDigest : 0);

  // All nodes get the tag, which is zero or Leaf::kKeepsDigest.
  explicit Tree(std::uint8_t tag = 0) : root_(tag == 0 ? Ref<Node>() : Leaf::make(tag)) {}
  Tree(Tree&&) noexcept = default;
  Tree& operator=(Tree&&) noexcept = default;

  Tree clone() const { return Tree(root_); }
  // Empties the tree.
  void discard(Garbage& garbage) { garbage.add(std::move(root_)); }
  void compact(Compaction& compaction, const RelinkTwin& relink_twin = {}) {
    compaction.compact_tree(root_, count(), relink_twin);
  }
  // Replaces the blob of a cell by an equal one, unless a node on the way to it has other owners.
  bool relink(const Cursor& at, const Blob& copy) {
    const auto is_shared = [](const Cursor::Step& step) { return step.node->is_shared(); };
    if (at.leaf_->is_shared() ||
        std::any_of(at.path_.begin(), at.path_.begin() + at.height_, is_shared))
      return false;
    const_cast<Leaf*>(at.leaf_)->relink(at.slot_, copy);
    return true;
  }

  const Node* root() const { return root_.get(); }  // for a TreeDifference; may be null
  std::uint8_t tag() const { return root_ ? root_->tag : 0; }
  bool empty() const { return !root_ || root_->size == 0; }
  std::uint64_t count() const {
    return !root_ ? 0 : root_->level == 0 ? root_->size : as_inner(*root_).total.count;
  }
  std::uint64_t bytes() const;  // of memory
  // The bytes of the cells in their plain forms, and of their blobs. Unlike bytes(), it does not
  // depend on the tree's shape.
  std::uint64_t weight() const;
  // The length of the strings in the cells, with each number as its text. Like weight(), it depends
  // only on the contents. REQUIRES: the tree is not an index.
  std::uint64_t text_bytes() const;
  Summary sum() const;  // takes longer: a single leaf may not keep its digest
  // The memory for the cells, without blobs. REQUIRES: the tree is a single leaf or empty.
  std::size_t leaf_bytes() const { return root_ ? as_leaf(*root_).bytes_of(root_->size) : 0; }

  // REQUIRES: index <= count(). The end is a position too.
  Cursor at(std::uint64_t index) const;
  // The first cell that is not before the wanted one. `order(cell)` compares a cell with the wanted
  // one, and `key` is key_of() the wanted one. REQUIRES: the cells are sorted.
  template <class Compare>
  Cursor find(std::uint64_t key, const Compare& order) const;
  // The first cell from `index` on for which matches(cell) is true, or the end.
  template <class Matches>
  Cursor find_if(const Matches& matches, std::uint64_t index = 0) const {
    Cursor at = this->at(index);
    while (!at.at_end()) {
      at.slot_ = at.leaf_->find_if(matches, at.slot_);
      if (!at.at_end()) break;
      at.leave_leaf();
    }
    return at;
  }

  // Calls visit(cell) for `count` cells, beginning with `index`; see continues().
  // REQUIRES: there are so many cells in this direction, or `count` is zero.
  template <class Visit>
  void visit(std::uint64_t index, std::uint64_t count, Direction direction,
             const Visit& visit) const;

  // These functions invalidate all cursors. A leaf may use up to `leaf_bytes` of memory.
  void insert(const Cursor& at, const NewCell& cell, std::size_t leaf_bytes = kLeafBytes) {
    edit(at, 0, &cell, leaf_bytes);
  }
  void replace(const Cursor& at, const NewCell& cell, std::size_t leaf_bytes = kLeafBytes) {
    edit(at, 1, &cell, leaf_bytes);
  }
  void append(const NewCell& cell) { insert(at(count()), cell); }
  void erase(const Cursor& at);
  // Erases the cells with these indexes. This is faster than to erase them one by one.
  // REQUIRES: the indexes ascend.
  void erase(std::span<const std::uint64_t> indexes);
  // Removes the cells from `begin` to `end`, and returns them, in order, as trees. To destroy these
  // trees takes longer than to remove them: see Garbage.
  std::vector<Tree> cut(std::uint64_t begin, std::uint64_t end);

  // The first bytes of a cell as a number: 8 bytes, or 4 if they are hashed. They are those of
  // the plain form.
  static std::uint64_t key_of(const Cell& cell) {
    if constexpr (!std::is_void_v<Packed>) return Packed::key(cell);
    std::uint64_t first = 0;
    auto* const bytes = reinterpret_cast<char*>(&first);
    if (cell.bytes.size() >= sizeof(first)) [[likely]] {
      std::memcpy(bytes, cell.bytes.data(), sizeof(first));
    } else {
      const std::size_t size = cell.bytes.copy(bytes, sizeof(first));
      if (cell.blob != nullptr) cell.blob->view().copy(bytes + size, sizeof(first) - size);
    }
    return std::byteswap(first) >> (kOrder == Order::kIndex ? 32 : 0);
  }

 protected:
  using Packed = PackedCell<kOrder>;
  static constexpr bool kMayHaveParts = kOrder == Order::kSequence || kOrder == Order::kEntries;
  // Only whole leaves become parts. So the leaves of such a tree are also limited by their weight,
  // which includes their blobs.
  static constexpr std::uint64_t kLeafWeightMax = kPartWeight / 2;
  // The digest, the weight and the text of an index are never used.
  static constexpr bool kIsIndex = kOrder == Order::kIndex || kOrder == Order::kOwners;
  static constexpr bool kPacks = !std::is_void_v<Packed> && !kIsIndex;

  explicit Tree(Ref<Node> root) : root_(std::move(root)) {}

  // These two call the functions of Leaf, and keep Leaf::notes() up to date.
  static void replace_cells(Ref<Node>& leaf, std::size_t index, std::size_t removed,
                            const NewCell* added);
  static Ref<Node> copy_cells(std::initializer_list<Leaf::Run> runs);
  static std::uint64_t plain_digest(const Cell& cell);
  static std::size_t text_bytes_of(const Cell& cell, std::uint8_t tag);
  static Leaf::Notes notes_of(const Leaf& leaf, std::size_t begin, std::size_t end);
  static std::size_t saved_in(const Leaf& leaf, std::size_t begin, std::size_t end);

  static Summary join(const Summary& left, const Summary& right);
  static Summary sum_of(const Leaf& leaf, std::size_t begin, std::size_t end);
  static Summary sum_of(const Inner& inner);
  static Summary sum_of(const Node& node);
  static std::uint64_t first_key(const Node& node);  // zero for an empty leaf
  // Makes sure that the node has no other owner, by copying it if necessary.
  static Inner& own(Ref<Node>& node);
  // Owns the inner nodes above a leaf, stores them in `path`, and returns their pointer to the
  // leaf.
  using Path = std::array<Inner*, Cursor::kHeightMax>;
  Ref<Node>& own_path(const Cursor& at, Path& path);
  static void refresh(Inner& inner, std::size_t child);

  // A cell that was inserted, erased or replaced somewhere below a node.
  struct Change {
    Summary old;     // of the cell, or zero if it was inserted
    Summary now;     // of the cell, or zero if it was erased
    Summary before;  // of the cells before it below the node, without the digest if moves_none
    bool moves_none = false;  // whether all other cells below the node keep their positions
  };
  static void update(Inner& inner, std::size_t child, Change& change);
  bool is_too_heavy(const Cursor& at, const NewCell& added) const;
  void edit(const Cursor& at, std::size_t removed, const NewCell* added, std::size_t leaf_bytes);
  void add_root();  // with the old root as its only child
  // Splits the leaf with this position.
  void split(std::uint64_t index);
  static void split_below(Inner& inner, std::uint64_t index, bool at_front);
  static void split_child(Inner& inner, std::size_t child, std::size_t at);
  // Merges the nodes around this position with their neighbours if they have become small.
  void merge(std::uint64_t index);
  static void merge_below(Inner& inner, std::uint64_t index);
  static bool can_merge(const Inner& inner, std::size_t left);
  static void merge_children(Inner& inner, std::size_t left);
  static void cut_below(Inner& inner, std::uint64_t begin, std::uint64_t end,
                        std::vector<Tree>& removed);

  Ref<Node> root_;  // null: no cells
};

template <Order kOrder>
template <class Compare>
Cursor Tree<kOrder>::find(std::uint64_t key, const Compare& order) const {
  Cursor at;
  if (!root_) return at;
  const Node* node = root_.get();
  while (node->level > 0) {
    // Finds the last child whose first cell is before the wanted one. Several cells may be equal to
    // that, and the first of them may be at the end of this child.
    const Inner& inner = as_inner(*node);
    std::size_t begin = 0;
    for (std::size_t end = inner.size; end - begin > 1;) {
      const std::size_t middle = (begin + end) / 2;
      bool is_before = inner.keys[middle] < key;
      if (inner.keys[middle] == key) {
        const Node* first = inner.children[middle].node.get();
        while (first->level > 0) first = as_inner(*first).children[0].node.get();
        is_before = order(as_leaf(*first)[0]) < 0;
      }
      (is_before ? begin : end) = middle;
    }
    at.descend(inner, begin);
    node = inner.children[begin].node.get();
    // The lowest nodes are rarely in the processor's caches. Their bytes are requested together, so
    // that the binary search does not wait for memory in each step.
    const std::size_t bytes = inner.level > 2
                                  ? 0
                                  : std::min(inner.children[begin].sum.bytes,
                                             inner.level == 1 ? kLeafBytes : sizeof(Inner));
    for (std::size_t i = 0; i < bytes; i += 64)
      __builtin_prefetch(reinterpret_cast<const char*>(node) + i);
  }
  at.leaf_ = &as_leaf(*node);
  std::size_t begin = 0;
  for (std::size_t end = node->size; begin < end;) {
    const std::size_t middle = (begin + end) / 2;
    if (order((*at.leaf_)[middle]) < 0) {
      begin = middle + 1;
    } else {
      end = middle;
    }
  }
  at.slot_ = begin;
  if (begin == node->size) at.leave_leaf();
  return at;
}

template <Order kOrder>
template <class Visit>
void Tree<kOrder>::visit(std::uint64_t index, std::uint64_t count, Direction direction,
                         const Visit& visit) const {
  if (count == 0) return;
  Cursor at = this->at(index);
  while (continues(visit, *at) && --count > 0) {
    if (direction == Direction::kForward) {
      at.next();
    } else {
      at.previous();
    }
  }
}

extern template class Tree<Order::kSequence>;
extern template class Tree<Order::kSorted>;
extern template class Tree<Order::kHashed>;
extern template class Tree<Order::kIndex>;
extern template class Tree<Order::kMembers>;
extern template class Tree<Order::kEntries>;
extern template class Tree<Order::kPending>;
extern template class Tree<Order::kOwners>;

}  // namespace holdfast::collection
