#pragma once

#include <absl/functional/function_ref.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>

#include "collection/pass_meter.hpp"
#include "collection/stream_id.hpp"
#include "collection/tree.hpp"

namespace holdfast::collection {

// The tree of a list or stream. Any of its leaves may be replaced by stubs, but its root is never
// a stub. Results don't depend on that, because cells are named by their indexes.
//
// A function loads a part only if it needs a cell of it, or must divide its stub. If that throws,
// the function has changed no cell, except that the erasure of several indexes may be incomplete.
// A cell that it returns is valid until the tree changes, or another part is loaded.
template <Order kOrder>
class PartedTree : Tree<kOrder> {
  using Base = Tree<kOrder>;

 public:
  PartedTree() = default;
  PartedTree clone() const { return PartedTree(this->root_); }

  using Base::bytes;
  using Base::compact;
  using Base::count;
  using Base::discard;
  using Base::root;
  using Base::sum;
  using Base::text_bytes;
  using Base::weight;
  PartTotals parts() const { return parts_below(root()); }
  bool has_parts() const { return parts().weight > 0; }

  // REQUIRES: index < count().
  Cell at(std::uint64_t index) const {
    pass({index, index + 1});
    return has_parts() ? cell_with_parts(index) : *Base::at(index);
  }
  // See Tree::visit(). A cell is valid only during its visit.
  template <class Visit>
  void visit(std::uint64_t index, std::uint64_t cells, Direction direction,
             const Visit& visit) const {
    if (is_plain()) return Base::visit(index, cells, direction, visit);
    visit_with_parts(index, cells, direction,
                     [&](const Cell& cell) { return continues(visit, cell); });
  }
  // Searches as visit() goes, and returns the number of cells before the first match.
  template <class Matches>
  std::uint64_t count_until(const Matches& matches, std::uint64_t index, std::uint64_t cells,
                            Direction direction) const {
    if (direction == Direction::kForward && index + cells == count() && !has_parts() &&
        (meter() == nullptr || meter()->cells_beyond_limit(count(), weight()) > cells)) {
      const std::uint64_t end = Base::find_if(matches, index).index();
      pass({index, std::min(end + 1, count())});
      return end - index;
    }
    std::uint64_t passed = 0;
    visit(index, cells, direction, [&](const Cell& cell) { return !matches(cell) && ++passed; });
    return passed;
  }

  // REQUIRES: index <= count().
  void insert(std::uint64_t index, const NewCell& cell) {
    pass({index, index + 1});
    if (has_parts() && has_stub_at(index)) return insert_at_stub(index, cell);
    Base::insert(Base::at(index), cell);
  }
  void append(const NewCell& cell) { insert(count(), cell); }
  // These two require that index < count().
  void replace(std::uint64_t index, const NewCell& cell);
  void erase(std::uint64_t index) {
    pass({index, index + 1});
    if (has_parts() && has_stub_at(index)) return erase_from_stub(index);
    Base::erase(Base::at(index));
  }
  // REQUIRES: the indexes ascend.
  void erase(std::span<const std::uint64_t> indexes);
  // Loads at most the two parts in which the range begins and ends.
  void erase(CellRange range, Garbage& garbage);

  // These functions are for streams. index_of() counts the cells with lower ids. bounds_of() loads
  // nothing, and returns the lowest and the highest result that index_of() may have.
  std::uint64_t index_of(StreamId id) const requires(kOrder == Order::kEntries);
  CellRange bounds_of(StreamId id) const requires(kOrder == Order::kEntries);
  std::optional<Cell> find(StreamId id) const requires(kOrder == Order::kEntries);
  // Loads nothing for the first or the last cell of a stub. REQUIRES: index < count().
  StreamId id_at(std::uint64_t index) const requires(kOrder == Order::kEntries);

  // The functions below change only where cells are, and report to no PassMeter.

  // Replaces the cells by these leaves and stubs, which must have the same cells. An empty range
  // at the end takes any. REQUIRES: the range begins and ends between two nodes.
  void exchange(CellRange range, std::span<const Ref<Node>> nodes);
  // Replaces the stubs with cells in `range` by leaves.
  void warm(CellRange range);
  // Returns a tree with only these cells, which shares most nodes with this one.
  PartedTree slice(CellRange range) const;
  // Describes all cells for a stub. REQUIRES: there is one, and their weight has 32 bits.
  Stub::Cells describe() const;

  // Returns the digest that a tree with only these cells would have.
  static std::uint64_t digest_of(const Node* top, CellRange range);
  // Searches `range` for `count` consecutive cells with this digest.
  std::optional<CellRange> find_run(CellRange range, std::uint64_t cells,
                                    std::uint64_t digest) const;

 private:
  using Change = Base::Change;
  // The cells of one leaf that the tree has. The leaf may belong to a loaded part.
  struct Window {
    Ref<Node> part;  // null unless it does
    const Leaf* leaf = nullptr;
    std::size_t begin = 0;
    std::size_t slot = 0;
    std::size_t end = 0;
  };

  explicit PartedTree(Ref<Node> node) : Base(std::move(node)) {}

  PassMeter* meter() const {
    PassMeter* const current = PassMeter::current();
    return current != nullptr && weight() > kLongWeight ? current : nullptr;
  }
  void pass(CellRange cells) const {
    if (PassMeter* const current = meter()) current->pass(cells, count(), weight());
  }
  bool is_plain() const { return !has_parts() && meter() == nullptr; }
  bool has_stub_at(std::uint64_t index) const;

  Window window_at(std::uint64_t index) const;
  Cell cell_with_parts(std::uint64_t index) const;
  using CellVisitor = absl::FunctionRef<bool(const Cell&)>;
  void visit_with_parts(std::uint64_t index, std::uint64_t cells, Direction direction,
                        CellVisitor visit) const;
  // Returns the number of visited cells.
  std::uint64_t visit_windows(std::uint64_t index, std::uint64_t cells, Direction direction,
                              CellVisitor visit) const;

  static Summary sum_of_range(const Node& node, CellRange range);
  static Ref<Node> stub_for(const Stub& stub, CellRange range, const Summary& sum);
  void insert_at_stub(std::uint64_t index, const NewCell& cell);
  void erase_from_stub(std::uint64_t index);
  // Makes sure that no stub has both the cell `index` and the one before it.
  void divide_stub(std::uint64_t index);
  // `change` is null unless the new stub only lacks the first or the last cell of the old one.
  static void replace_stub(Inner& inner, std::uint64_t index, Ref<Node> stub, Change* change);
  // REQUIRES: `index` is between two nodes, or at an end.
  void insert_node(std::uint64_t index, Ref<Node> node);
  static void insert_below(Inner& inner, std::uint64_t index, Ref<Node> node);
};

extern template class PartedTree<Order::kSequence>;
extern template class PartedTree<Order::kEntries>;

}  // namespace holdfast::collection
