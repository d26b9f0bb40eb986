#include "collection/tree_difference.hpp"

#include <algorithm>
#include <ranges>
#include <span>
#include <unordered_map>

#include "base/checksum.hpp"
#include "collection/tree_walk.hpp"

namespace holdfast::collection {
namespace {

constexpr int kCellLevel = -1;
// One call of step() compares at most this many nodes or cells from each of the two trees.
constexpr std::uint64_t kComparedAtOnce = 1 << 15;

// The unit in which two trees are compared: either a whole node, or one cell of a leaf.
struct TreeItem {
  const void* identity = nullptr;  // the node, or the cell's blob
  std::string_view bytes = {};
  bool mark = false;
  std::uint64_t cells = 1;

  bool operator==(const TreeItem&) const = default;
};
using TreeItems = std::span<const TreeItem>;

TreeItem item_of(const Cell& cell) {
  return {cell.blob, cell.bytes, cell.mark};
}

std::uint64_t cells_below(const Node* node) {
  if (node == nullptr) return 0;
  return node->level == 0 ? node->size : as_inner(*node).total.count;
}

bool has_stub(const Node* root, CellRange range) {
  return first_cold_cell(root, range) < range.end;
}

// Appends to `items` the nodes at `level` that cover `range`, or the cells if `level` is
// kCellLevel. Returns false if that makes more than kComparedAtOnce items.
// REQUIRES: the range begins and ends at boundaries between nodes of that level.
bool add_items(const Node& node, CellRange range, int level, std::vector<TreeItem>& items) {
  if (node.level == level) {
    items.push_back({.identity = &node, .cells = range.size()});
  } else if (node.level == 0) {
    for (std::uint64_t i = range.begin; i < range.end; ++i)
      items.push_back(item_of(as_leaf(node)[i]));
  } else {
    for (std::size_t i = 0; range.end > 0; ++i) {
      const auto& [child, sum] = as_inner(node).children[i];
      const CellRange below{std::min(range.begin, sum.count), std::min(range.end, sum.count)};
      if (!below.empty() && !add_items(*child, below, level, items)) return false;
      range = {range.begin - below.begin, range.end - below.end};
    }
  }
  return items.size() <= kComparedAtOnce;
}

// Hashes the first few items, so that next_match() can find the same position in the other tree.
// One item alone would give false matches, because short elements of a list are often equal.
std::uint64_t hash_of_front(TreeItems items) {
  constexpr std::size_t kEnoughBytes = 48;
  std::uint64_t hash = 0;
  std::size_t bytes = 0;
  for (const TreeItem& item : items) {
    hash = checksum(item.bytes, hash + std::hash<const void*>()(item.identity));
    bytes += item.bytes.size() + 2;
    if (item.identity != nullptr || bytes >= kEnoughBytes) break;
  }
  return hash;
}

// Finds the point where the two sequences agree again after a difference. Returns the point's index
// in each sequence, or {before.size(), after.size()} if there is no such point.
std::pair<std::size_t, std::size_t> next_match(TreeItems before, TreeItems after) {
  std::unordered_map<std::uint64_t, std::size_t> in_before, in_after;
  for (std::size_t i = 0; i < std::max(before.size(), after.size()); ++i) {
    if (i < before.size()) {
      const std::uint64_t hash = hash_of_front(before.subspan(i));
      const auto seen = in_after.find(hash);
      if (seen != in_after.end() && after[seen->second] == before[i]) return {i, seen->second};
      if (i < after.size()) in_before.try_emplace(hash, i);
    }
    if (i < after.size()) {
      const std::uint64_t hash = hash_of_front(after.subspan(i));
      const auto seen = in_before.find(hash);
      if (seen != in_before.end() && before[seen->second] == after[i]) return {seen->second, i};
      if (i < before.size()) in_after.try_emplace(hash, i);
    }
  }
  return {before.size(), after.size()};
}

// The items of one tree that have not been compared with the other tree yet.
struct UnmatchedItems {
  TreeItems items;
  std::uint64_t index = 0;  // the number of cells in the tree before `items`

  CellRange take(std::size_t count) {
    const std::uint64_t begin = index;
    for (const TreeItem& item : items.first(count)) index += item.cells;
    items = items.subspan(count);
    return {begin, index};
  }
};

std::vector<TreeDifference::Splice> match_items(UnmatchedItems before, UnmatchedItems after,
                                                std::uint64_t& effort) {
  constexpr std::uint64_t kHashEffort = 16;
  std::vector<TreeDifference::Splice> splices;
  while (true) {
    const auto equal = static_cast<std::size_t>(
        std::ranges::mismatch(before.items, after.items).in1 - before.items.begin());
    before.take(equal);
    after.take(equal);
    if (before.items.empty() && after.items.empty()) return splices;
    const auto [removed, added] = next_match(before.items, after.items);
    effort += kHashEffort * (removed + added);
    splices.push_back({before.take(removed), after.take(added)});
  }
}

}  // namespace

std::uint64_t bytes_of_cells(const Node* root, CellRange range) {
  return range.empty() ? 0 : weight_before(root, range.end) - weight_before(root, range.begin);
}

TreeDifference::TreeDifference(const Node* before, const Node* after, DigestOf digest_of)
    : before_(before), after_(after), digest_of_(digest_of) {
  if (before == after) return;
  const bool has_both = before != nullptr && after != nullptr;
  gaps_.push_back({{{0, cells_below(before)}, {0, cells_below(after)}},
                   has_both ? std::min(before->level, after->level) : kCellLevel});
}

std::uint64_t TreeDifference::step() {
  auto [cells, level] = gaps_.back();
  gaps_.pop_back();
  const bool has_stubs =
      level == kCellLevel && (has_stub(before_, cells.removed) || has_stub(after_, cells.added));
  std::uint64_t effort = 1;
  if (level == kCellLevel)
    effort += has_stubs ? trim_equal_digests(cells) : trim_equal_cells(cells);
  if (has_stubs || cells.removed.empty() || cells.added.empty()) {
    if (!cells.removed.empty() || !cells.added.empty()) splices_.push_back(cells);
    return effort;
  }
  std::vector<TreeItem> before, after;
  const bool are_few = add_items(*before_, cells.removed, level, before) &&
                       add_items(*after_, cells.added, level, after);
  effort += 2 * (before.size() + after.size());
  const std::vector<Splice> rest =
      are_few ? match_items({before, cells.removed.begin}, {after, cells.added.begin}, effort)
              : std::vector{cells};
  if (level == kCellLevel) {
    splices_.insert(splices_.end(), rest.begin(), rest.end());
  } else {
    for (const Splice& gap : rest | std::views::reverse) gaps_.push_back({gap, level - 1});
  }
  return effort;
}

// Shrinks the removed and the added range by their common prefix and suffix, and returns the number
// of cells trimmed. Most leaves have only one change, so often no further comparison is needed.
std::uint64_t TreeDifference::trim_equal_cells(Splice& cells) const {
  auto& [removed, added] = cells;
  std::uint64_t trimmed = 0;
  for (const bool at_front : {true, false}) {
    while (!removed.empty() && !added.empty() && trimmed < kComparedAtOnce) {
      std::uint64_t i = at_front ? removed.begin : removed.end - 1;
      std::uint64_t j = at_front ? added.begin : added.end - 1;
      const Leaf& before = as_leaf(node_with(*before_, i));
      const Leaf& after = as_leaf(node_with(*after_, j));
      const std::uint64_t in_leaves =
          at_front ? std::min(before.size - i, after.size - j) : std::min(i, j) + 1;
      const std::uint64_t most = std::min({in_leaves, removed.size(), added.size()});
      std::uint64_t equal = 0;
      if (at_front) {
        while (equal < most && item_of(before[i + equal]) == item_of(after[j + equal])) ++equal;
        removed.begin += equal;
        added.begin += equal;
      } else {
        while (equal < most && item_of(before[i - equal]) == item_of(after[j - equal])) ++equal;
        removed.end -= equal;
        added.end -= equal;
      }
      trimmed += equal;
      if (equal < most) break;
    }
  }
  return trimmed;
}

// Does the same for ranges with stubs, by whole nodes of the newer version.
std::uint64_t TreeDifference::trim_equal_digests(Splice& cells) const {
  constexpr std::uint64_t kNodeEffort = 256;
  std::uint64_t effort = 0;
  for (const Direction direction : {Direction::kForward, Direction::kBackward}) {
    const auto trim_node = [&](const PlacedNode& at) {
      auto& [removed, added] = cells;
      const std::uint64_t size = at.cells.size();
      if (size > std::min(removed.size(), added.size())) return false;
      const bool at_front = direction == Direction::kForward;
      const std::uint64_t begin = at_front ? removed.begin : removed.end - size;
      effort += kNodeEffort;
      if (digest_of_(before_, {begin, begin + size}) != digest_of_(after_, at.cells)) return false;
      for (CellRange* range : {&removed, &added}) {
        *range = at_front ? CellRange{range->begin + size, range->end}
                          : CellRange{range->begin, range->end - size};
      }
      return true;
    };
    for_each_node(
        after_, cells.added, direction, [](const Inner& /*inner*/) { return true; }, trim_node);
  }
  return effort;
}

}  // namespace holdfast::collection
