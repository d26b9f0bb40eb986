#include "json/name_filter.hpp"

#include <algorithm>
#include <memory>
#include <new>
#include <vector>

#include "collection/block_size.hpp"
#include "json/rope.hpp"

namespace holdfast::json {
namespace {

using BlockList = std::vector<const Block*>;

// How many member names a filter holds per 64-bit word. A new filter is sized for 5 names per word
// (about 1 % false positives), and is rebuilt above 8 names per word (about 3 %).
constexpr std::size_t kLabelsInNewWord = 5;
constexpr std::size_t kLabelsInFullWord = 8;

void add_if_labeled(std::span<const BlockRef> blocks, BlockList& list) {
  for (const BlockRef& block : blocks) {
    if (block->is_leaf() ? block->words > 0 : static_cast<bool>(block->names()))
      list.push_back(block.get());
  }
}

// Returns the leaves that are below a block of `now`, but not below a block of `known`. Leaves
// without member names are omitted.
// REQUIRES: the blocks in both lists have the same level, and are in text order.
BlockList leaves_beyond(const BlockList& now, const BlockList& known) {
  BlockList added, added_children, removed_children;
  auto next = known.begin();
  const auto remove_until = [&](BlockList::const_iterator end) {
    for (; next != end; ++next) add_if_labeled((*next)->children(), removed_children);
  };
  for (const Block* block : now) {
    if (const auto same = std::find(next, known.end(), block); same != known.end()) {
      remove_until(same);
      ++next;
    } else {
      added.push_back(block);
      add_if_labeled(block->children(), added_children);
    }
  }
  if (added_children.empty()) return added;
  remove_until(known.end());
  return leaves_beyond(added_children, removed_children);
}

}  // namespace

collection::Ref<NameFilter> NameFilter::of(std::span<const BlockRef> children,
                                           const Block* former) {
  BlockList now;
  add_if_labeled(children, now);
  if (now.empty()) return {};
  if (former != nullptr && former->names()) {
    BlockList known;
    add_if_labeled(former->children(), known);
    NameFilter& shared = *former->names();
    shared.add_labels_of(leaves_beyond(now, known));
    if (shared.labels_ <= kLabelsInFullWord * shared.words_) return former->names();
  }
  const BlockList leaves = leaves_beyond(now, {});
  std::size_t labels = 0;
  for (const Block* leaf : leaves) labels += Block::kLabelsInWord * leaf->words;
  const auto words = static_cast<std::uint32_t>(labels / kLabelsInNewWord + 1);
  collection::Ref<NameFilter> filter(new (::operator new(sizeof(NameFilter) + words * sizeof(Word)))
                                         NameFilter(words));
  filter->add_labels_of(leaves);
  return filter;
}

NameFilter::NameFilter(std::uint32_t words) : words_(words) {
  std::uninitialized_value_construct_n(reinterpret_cast<Word*>(this + 1), words);
}

void NameFilter::destroy(NameFilter* filter) {
  filter->~NameFilter();
  ::operator delete(filter);
}

std::uint32_t NameFilter::memory() const {
  return static_cast<std::uint32_t>(
      collection::allocated_for(sizeof(NameFilter) + words_ * sizeof(Word)));
}

void NameFilter::add_labels_of(std::span<const Block* const> leaves) {
  std::vector<std::uint64_t> labels;
  for (const Block* leaf : leaves) leaf->append_labels(labels);
  std::uint32_t added = 0;
  for (const std::uint64_t label : labels) {
    const FilterProbe probe = probes_for(label)[0];
    if (may_have(probe)) continue;
    word_for(probe).fetch_or(probe.bits, std::memory_order_relaxed);
    ++added;
  }
  labels_ += added;
}

}  // namespace holdfast::json
