#pragma once

#include <optional>
#include <vector>

#include "collection/compaction.hpp"

namespace holdfast::kv {

// The place of compact_btree() in a B-tree.
template <class Element>
struct BtreeCursor {
  std::optional<Element> last = {};  // that is done
  bool is_done = false;
};

// The nodes of a B-tree can't be moved. But if a run of its elements is erased and inserted again,
// they are in new nodes. Returns true when the whole tree is done.
template <class Btree>
bool compact_btree(Btree& tree, BtreeCursor<typename Btree::value_type>& cursor,
                   collection::Compaction& compaction) {
  constexpr std::size_t kRunElements = 512, kElementsPerSample = 8;
  std::vector<typename Btree::value_type> run;
  while (!cursor.is_done && !compaction.is_spent()) {
    const auto first = cursor.last ? tree.upper_bound(*cursor.last) : tree.begin();
    auto end = first;
    bool is_sparse = false;
    for (run.clear(); end != tree.end() && run.size() < kRunElements; ++end) {
      if (run.size() % kElementsPerSample == 0) is_sparse |= compaction.should_move(&*end);
      run.push_back(*end);
    }
    cursor.is_done = end == tree.end();
    if (!run.empty()) cursor.last = run.back();
    if (!is_sparse) continue;
    tree.erase(first, end);
    for (const auto& element : run) tree.insert(element);
  }
  return cursor.is_done;
}

}  // namespace holdfast::kv
