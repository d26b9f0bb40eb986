#include "collection/parted_tree.hpp"

#include <ranges>
#include <vector>

#include "collection/tree_walk.hpp"

namespace holdfast::collection {
namespace {

StreamId id_in(const Cell& cell) {
  return EntryCell::parts(cell).id;
}

// REQUIRES: the tree has no stubs.
StreamId id_in(const Node& root, std::uint64_t index) {
  const Leaf& leaf = as_leaf(node_with(root, index));
  return id_in(leaf[index]);
}

StreamId first_id_below(const Node& root) {
  std::uint64_t index = 0;
  const Node& first = node_with(root, index);
  return is_stub(first) ? as_stub(first).cells.first : id_in(as_leaf(first)[0]);
}

// Asks the disk for the parts that a long pass needs next, so that it reads them side by side.
void expect_parts(const Node* root, CellRange rest, Direction direction) {
  int left = 8;
  for_each_stub(root, rest, direction, [&](const Stub& stub, CellRange /*cells*/) {
    stub.expect_load();
    return --left > 0;
  });
}

// Returns the range of `count` cells that begins at `index` in this direction.
CellRange range_from(std::uint64_t index, std::uint64_t count, Direction direction) {
  if (direction == Direction::kForward) return {index, index + count};
  return {index + 1 - count, index + 1};
}

}  // namespace

// Reading

template <Order kOrder>
bool PartedTree<kOrder>::has_stub_at(std::uint64_t index) const {
  return is_stub(node_with(*root(), index));
}

template <Order kOrder>
auto PartedTree<kOrder>::window_at(std::uint64_t index) const -> Window {
  const Node& node = node_with(*root(), index);
  if (!is_stub(node)) return {{}, &as_leaf(node), 0, index, node.size};
  const Stub::Cells& cells = as_stub(node).cells;
  Ref<Node> part = as_stub(node).load();
  std::uint64_t slot = cells.skipped + index;
  const Leaf& leaf = as_leaf(node_with(*part, slot));
  return {std::move(part), &leaf, slot - std::min(slot, index), slot,
          std::min<std::uint64_t>(leaf.size, slot + cells.count - index)};
}

template <Order kOrder>
Cell PartedTree<kOrder>::cell_with_parts(std::uint64_t index) const {
  const Window window = window_at(index);
  return (*window.leaf)[window.slot];
}

template <Order kOrder>
void PartedTree<kOrder>::visit_with_parts(std::uint64_t index, std::uint64_t cells,
                                          Direction direction, CellVisitor visit) const {
  if (meter() != nullptr) cells = std::min(cells, meter()->cells_beyond_limit(count(), weight()));
  if (cells > 0) pass(range_from(index, visit_windows(index, cells, direction, visit), direction));
}

template <Order kOrder>
std::uint64_t PartedTree<kOrder>::visit_windows(std::uint64_t index, std::uint64_t cells,
                                                Direction direction, CellVisitor visit) const {
  const bool is_forward = direction == Direction::kForward;
  std::uint64_t visited = 0;
  for (Ref<Node> last_part; visited < cells;) {
    const std::uint64_t next = is_forward ? index + visited : index - visited;
    Window window = window_at(next);
    if (last_part && window.part && window.part.get() != last_part.get())
      expect_parts(root(), range_from(next, cells - visited, direction), direction);
    const std::uint64_t in_leaf =
        is_forward ? window.end - window.slot : window.slot - window.begin + 1;
    for (std::uint64_t i = 0; i < in_leaf && visited < cells; ++i) {
      ++visited;
      if (!visit((*window.leaf)[is_forward ? window.slot + i : window.slot - i])) return visited;
    }
    if (window.part) last_part = std::move(window.part);
  }
  return visited;
}

// The result has no memory.
template <Order kOrder>
Summary PartedTree<kOrder>::sum_of_range(const Node& node, CellRange range) {
  if (is_stub(node)) {
    const std::uint64_t skipped = as_stub(node).cells.skipped;
    return sum_of_range(*as_stub(node).load(), {skipped + range.begin, skipped + range.end});
  }
  Summary sum;
  if (node.level == 0) {
    sum = Base::sum_of(as_leaf(node), range.begin, range.end);
    sum.text += Base::notes_of(as_leaf(node), range.begin, range.end).text_bytes;
  }
  for (std::size_t i = 0; node.level > 0 && range.end > 0; ++i) {
    const auto& [child, all] = as_inner(node).children[i];
    const CellRange below{std::min(range.begin, all.count), std::min(range.end, all.count)};
    if (!below.empty())
      sum = Base::join(sum, below.size() == all.count ? all : sum_of_range(*child, below));
    range = {range.begin - below.begin, range.end - below.end};
  }
  sum.bytes = 0;
  return sum;
}

template <Order kOrder>
std::uint64_t PartedTree<kOrder>::digest_of(const Node* top, CellRange range) {
  return sum_of_range(*top, range).digest;
}

// The digest of the last `cells` cells follows from that of the cells one position earlier.
template <Order kOrder>
std::optional<CellRange> PartedTree<kOrder>::find_run(CellRange range, std::uint64_t cells,
                                                      std::uint64_t digest) const {
  std::vector<std::uint64_t> digests;
  Summary run;
  const auto is_found = [&] { return run.count == cells && run.digest == digest; };
  visit_windows(range.begin, range.size(), Direction::kForward, [&](const Cell& cell) {
    if (run.count == cells) {
      run.digest -= digests[digests.size() - cells];
      if (kOrder == Order::kSequence) run.digest *= kInverseOrderFactor;
      --run.count;
    }
    run = Base::join(run, {.count = 1, .digest = digests.emplace_back(Base::plain_digest(cell))});
    return !is_found();
  });
  const std::uint64_t end = range.begin + digests.size();
  return is_found() ? std::optional(CellRange{end - cells, end}) : std::nullopt;
}

// Streams

template <Order kOrder>
CellRange PartedTree<kOrder>::bounds_of(StreamId id) const requires(kOrder == Order::kEntries) {
  if (root() == nullptr) return {};
  const Node* node = root();
  std::uint64_t before = 0;
  while (node->level > 0) {
    const Inner& inner = as_inner(*node);
    const auto begins_before = [&](std::size_t child) {
      if (inner.keys[child] != id.ms) return inner.keys[child] < id.ms;
      return first_id_below(*inner.children[child].node) < id;
    };
    const auto later = std::views::iota(std::size_t{1}, std::size_t{inner.size});
    const auto child = static_cast<std::size_t>(std::ranges::partition_point(later, begins_before) -
                                                later.begin());
    for (std::size_t i = 0; i < child; ++i) before += inner.children[i].sum.count;
    node = inner.children[child].node.get();
  }
  if (is_stub(*node)) {
    const Stub::Cells& cells = as_stub(*node).cells;
    if (id > cells.first && id <= cells.last) return {before + 1, before + cells.count - 1};
    if (id > cells.last) before += cells.count;
    return {before, before};
  }
  const auto slots = std::views::iota(std::size_t{0}, std::size_t{node->size});
  const auto is_before = [&](std::size_t slot) { return id_in(as_leaf(*node)[slot]) < id; };
  const auto slot = std::ranges::partition_point(slots, is_before) - slots.begin();
  before += static_cast<std::uint64_t>(slot);
  return {before, before};
}

template <Order kOrder>
std::uint64_t PartedTree<kOrder>::index_of(StreamId id) const requires(kOrder == Order::kEntries) {
  const CellRange bounds = bounds_of(id);
  std::uint64_t index = bounds.begin;
  if (!bounds.empty()) {
    std::uint64_t in_stub = index;
    const Stub& stub = as_stub(node_with(*root(), in_stub));
    index += PartedTree(stub.load()).bounds_of(id).begin - stub.cells.skipped - in_stub;
  }
  pass({index, index + 1});
  return index;
}

template <Order kOrder>
std::optional<Cell> PartedTree<kOrder>::find(StreamId id) const
    requires(kOrder == Order::kEntries) {
  if (is_plain()) {
    const Cursor at = Base::find(id.ms, [&](const Cell& cell) { return id_in(cell) <=> id; });
    return at.at_end() || id_in(*at) != id ? std::nullopt : std::optional(*at);
  }
  const std::uint64_t index = index_of(id);
  return index == count() || id_at(index) != id ? std::nullopt : std::optional(at(index));
}

template <Order kOrder>
StreamId PartedTree<kOrder>::id_at(std::uint64_t index) const requires(kOrder == Order::kEntries) {
  pass({index, index + 1});
  const Node& node = node_with(*root(), index);
  if (!is_stub(node)) return id_in(as_leaf(node)[index]);
  const Stub::Cells& cells = as_stub(node).cells;
  if (index == 0) return cells.first;
  if (index + 1 == cells.count) return cells.last;
  return id_in(*as_stub(node).load(), cells.skipped + index);
}

// Changes of cells

template <Order kOrder>
void PartedTree<kOrder>::replace(std::uint64_t index, const NewCell& cell) {
  pass({index, index + 1});
  if (has_parts() && has_stub_at(index)) {
    divide_stub(index + 1);
    insert_at_stub(index, cell);
    Base::cut(index + 1, index + 2);
    return;
  }
  const Cursor at = Base::at(index);
  const bool may_have_own_leaf = (*at).blob != nullptr;
  Base::replace(at, cell);
  if (may_have_own_leaf) Base::merge(index);
}

template <Order kOrder>
void PartedTree<kOrder>::insert_at_stub(std::uint64_t index, const NewCell& cell) {
  divide_stub(index);
  Ref<Node> leaf = Leaf::make(0);
  Base::replace_cells(leaf, 0, 0, &cell);
  insert_node(index, std::move(leaf));
  Base::merge(index);
}

// A pop only replaces the stub and updates the sums above it, like an erasure in a leaf.
template <Order kOrder>
void PartedTree<kOrder>::erase_from_stub(std::uint64_t index) {
  std::uint64_t slot = index;
  const Stub& stub = as_stub(node_with(*root(), slot));
  const std::uint64_t left = stub.cells.count - 1;
  if (left == 0 || (slot != 0 && slot != left)) {
    divide_stub(index);
    divide_stub(index + 1);
    Base::cut(index, index + 1);
    return;
  }
  const Summary old = sum_of_range(stub, {slot, slot + 1});
  Summary rest{.count = left,
               .digest = stub.cells.digest - Base::join({.count = slot}, old).digest,
               .weight = stub.cells.weight - old.weight,
               .text = stub.cells.text - old.text};
  if (kOrder == Order::kSequence && slot == 0) rest.digest *= kInverseOrderFactor;
  Ref<Node> shorter = stub_for(stub, slot == 0 ? CellRange{1, left + 1} : CellRange{0, left}, rest);
  Change change{.old = old, .now = {}, .before = {.count = slot}, .moves_none = slot == left};
  replace_stub(Base::own(this->root_), index, std::move(shorter), &change);
}

// Each erasure in the middle of a stub makes another stub. So its cells come into memory if that
// takes less.
template <Order kOrder>
void PartedTree<kOrder>::erase(std::span<const std::uint64_t> indexes) {
  while (!indexes.empty() && has_parts()) {
    std::uint64_t slot = indexes.back();
    const Node& node = node_with(*root(), slot);
    const std::uint64_t begin = indexes.back() - slot;
    const std::span in_node(std::ranges::lower_bound(indexes, begin), indexes.end());
    indexes = indexes.first(indexes.size() - in_node.size());
    if (is_stub(node) && 2 * Stub::kBytes * in_node.size() < as_stub(node).cells.weight) {
      for (const std::uint64_t index : in_node | std::views::reverse) erase_from_stub(index);
    } else {
      warm({begin, begin + 1});
      Base::erase(in_node);
    }
  }
  Base::erase(indexes);
}

template <Order kOrder>
void PartedTree<kOrder>::erase(CellRange range, Garbage& garbage) {
  if (range.empty()) return;
  pass({range.begin, range.begin + 1});
  pass({range.end - 1, range.end});
  divide_stub(range.begin);
  divide_stub(range.end);
  for (Base& removed : Base::cut(range.begin, range.end)) removed.discard(garbage);
}

// Changes of nodes

template <Order kOrder>
Ref<Node> PartedTree<kOrder>::stub_for(const Stub& stub, CellRange range, const Summary& sum) {
  Stub::Cells cells{.digest = sum.digest,
                    .skipped = static_cast<std::uint32_t>(stub.cells.skipped + range.begin),
                    .count = static_cast<std::uint32_t>(sum.count),
                    .weight = static_cast<std::uint32_t>(sum.weight),
                    .text = static_cast<std::uint32_t>(sum.text)};
  if constexpr (kOrder == Order::kEntries) {
    const Ref<Node> part = stub.load();
    cells.first = id_in(*part, cells.skipped);
    cells.last = id_in(*part, cells.skipped + cells.count - 1);
  }
  return stub.with(cells);
}

template <Order kOrder>
void PartedTree<kOrder>::divide_stub(std::uint64_t index) {
  if (!has_parts() || index == count()) return;
  std::uint64_t slot = index;
  const Node& node = node_with(*root(), slot);
  if (!is_stub(node) || slot == 0) return;
  const auto share_of = [&stub = as_stub(node)](CellRange range) {
    return stub_for(stub, range, sum_of_range(stub, range));
  };
  Ref<Node> front = share_of({0, slot});
  Ref<Node> back = share_of({slot, as_stub(node).cells.count});
  replace_stub(Base::own(this->root_), index, std::move(front), nullptr);
  insert_node(index, std::move(back));
}

template <Order kOrder>
void PartedTree<kOrder>::replace_stub(Inner& inner, std::uint64_t index, Ref<Node> stub,
                                      Change* change) {
  const std::size_t child = inner.child_at(index);
  Ref<Node>& below = inner.children[child].node;
  if (inner.level > 1) {
    replace_stub(Base::own(below), index, std::move(stub), change);
  } else {
    below = std::move(stub);
  }
  if (change == nullptr) return Base::refresh(inner, child);
  inner.keys[child] = Base::first_key(*below);
  inner.total.parts.weight -= change->old.weight;
  Base::update(inner, child, *change);
}

template <Order kOrder>
void PartedTree<kOrder>::insert_node(std::uint64_t index, Ref<Node> node) {
  if (count() == 0) {
    this->root_ = std::move(node);
    return Base::add_root();
  }
  if (root()->level == 0 || root()->size == Inner::kSizeMax) Base::add_root();
  insert_below(Base::own(this->root_), index, std::move(node));
}

// A full node is split in the middle. Stubs are mostly added next to the last one, so the other
// half would stay half empty, and is joined with its neighbour. REQUIRES: `inner` is not full.
template <Order kOrder>
void PartedTree<kOrder>::insert_below(Inner& inner, std::uint64_t index, Ref<Node> node) {
  std::uint64_t below = index;
  std::size_t child = inner.child_at(below);
  if (inner.level == 1) {
    if (below > 0) ++child;
    inner.insert(child, 0, {std::move(node), {}});
    return Base::refresh(inner, child);
  }
  if (inner.children[child].node->size == Inner::kSizeMax) {
    Base::split_child(inner, child, Inner::kSizeMax / 2);
    const std::size_t left = below < inner.children[child].sum.count ? child + 1 : child - 1;
    if (left < inner.size - 1U &&
        inner.children[left].node->size + inner.children[left + 1].node->size <= Inner::kSizeMax)
      Base::merge_children(inner, left);
    below = index;
    child = inner.child_at(below);
  }
  insert_below(Base::own(inner.children[child].node), below, std::move(node));
  Base::refresh(inner, child);
}

template <Order kOrder>
void PartedTree<kOrder>::exchange(CellRange range, std::span<const Ref<Node>> nodes) {
  const std::uint64_t count_before = count();
  for (const Ref<Node>& node : nodes) insert_node(range.end + count() - count_before, node);
  Base::cut(range.begin, range.end);
  if (!range.empty()) Base::merge(range.end - 1);
}

template <Order kOrder>
void PartedTree<kOrder>::warm(CellRange range) {
  while ((range.begin = first_cold_cell(root(), range)) < range.end) {
    std::uint64_t slot = range.begin;
    const std::uint64_t cells = as_stub(node_with(*root(), slot)).cells.count;
    const CellRange cold{range.begin - slot, range.begin - slot + cells};
    std::vector<Ref<Node>> leaves;
    for (std::uint64_t index = cold.begin; index < cold.end; index += leaves.back()->size) {
      const Window window = window_at(index);
      leaves.push_back(Base::copy_cells({{window.leaf, window.slot, window.end}}));
    }
    exchange(cold, leaves);
    range.begin = std::min(cold.end, range.end);
  }
}

template <Order kOrder>
PartedTree<kOrder> PartedTree<kOrder>::slice(CellRange range) const {
  PartedTree rest = clone();
  rest.divide_stub(range.begin);
  rest.divide_stub(range.end);
  rest.cut(range.end, count());
  rest.cut(0, range.begin);
  return rest;
}

template <Order kOrder>
Stub::Cells PartedTree<kOrder>::describe() const {
  const Summary all = sum();
  Stub::Cells cells{.digest = all.digest,
                    .count = static_cast<std::uint32_t>(all.count),
                    .weight = static_cast<std::uint32_t>(all.weight),
                    .text = static_cast<std::uint32_t>(all.text)};
  if constexpr (kOrder == Order::kEntries) {
    cells.first = id_at(0);
    cells.last = id_at(count() - 1);
  }
  return cells;
}

template class PartedTree<Order::kSequence>;
template class PartedTree<Order::kEntries>;

}  // namespace holdfast::collection
