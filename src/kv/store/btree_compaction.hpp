#pragma once

#include <optional>
#include <vector>

#include "collection/compaction.hpp"

namespace holdfast::kv {

// The position at which compact_btree() resumes.
template <class Element>
struct BtreeCursor {
  std::optional<Element> last = {};  // the last element processed
  bool is_done = false;
};

// Defragments a B-tree. Its nodes can't be moved, so runs of elements are erased and reinserted,
// which puts them in new nodes. Returns true when the whole tree is done.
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
