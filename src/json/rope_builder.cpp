#include "json/rope_builder.hpp"

#include <algorithm>

namespace holdfast::json {
namespace {

constexpr std::size_t kLeafBytesMin = 700;
constexpr std::size_t kLeafBytesUsual = 1536 - sizeof(Block);
constexpr std::size_t kChildrenMin = Block::kChildrenMax / 4;

// Returns how many bytes of `text` go into the next leaf. Tries to cut at the comma before an
// object member, so that the member's name stays in one leaf. Lookups use NameFilters to skip
// leaves that lack the wanted name, and a split name can't be put into a filter.
std::size_t first_leaf_bytes(std::string_view text) {
  constexpr std::size_t kSearched = 256;
  const std::size_t most = std::min(kLeafBytesUsual, text.size() - kLeafBytesMin);
  for (std::size_t at = most; at > most - kSearched; --at) {
    if (text[at] == ',' && text[at + 1] == '"') return at;
  }
  return most;
}

}  // namespace

void RopeBuilder::append(std::string_view text) {
  constexpr std::size_t kCopiedAtOnce = 32 << 10;
  for (std::size_t at = 0; at < text.size(); at += kCopiedAtOnce) {
    std::string_view rest = text_.append(text.substr(at, kCopiedAtOnce));
    while (rest.size() > Block::kLeafBytesMax) {
      add_leaf(rest.substr(0, first_leaf_bytes(rest)));
      rest.remove_prefix(blocks_.back()->bytes);
    }
    text_.erase(0, text_.size() - rest.size());
  }
}

// Appends a range of `rope`. Blocks inside the range are shared instead of copied, except these:
//  - The root of `rope`, because it lacks the NameFilter that an inner block needs.
//  - A block that ends exactly where the range ends. That block may be the rightmost one on its
//    level of the tree, and such a block can be nearly empty.
void RopeBuilder::append(const BlockRef& rope, Range range) {
  if (range.empty() || range.begin >= rope->bytes) return;
  if (rope->is_leaf()) return append(rope->text().substr(range.begin, range.size()));
  blocks_.reserve(3 * Block::kChildrenMax);
  note_opened(*rope);
  for (const BlockRef& child : rope->children()) {
    const bool is_shared = range.begin == 0 && range.end > child->bytes && try_share(child);
    if (!is_shared && range.begin < child->bytes) append(child, range);
    if (range.end <= child->bytes) break;
    range = {range.begin - std::min(range.begin, child->bytes), range.end - child->bytes};
  }
}

BlockRef RopeBuilder::finish(const BlockRef& rope, std::uint32_t offset) {
  if (rope) append(rope, {offset, UINT32_MAX});
  if (!text_.empty()) add_leaf(text_);
  if (blocks_.empty()) return {};
  while (blocks_.size() > 1) {
    const std::size_t count = count_lowest();
    give_parents(count, count == blocks_.size() && count <= Block::kChildrenMax);
  }
  BlockRef root = std::move(blocks_.front());
  while (root->children().size() == 1) root = root->children().front();
  return root;
}

void RopeBuilder::add_leaf(std::string_view text) {
  blocks_.push_back(Block::make_leaf(text, lexing()));
}

// Appends `block` without copying it. Returns false instead in two cases:
//  - The preceding block would be left too small.
//  - `block` was scanned for another lexer state. For example, it began in a string, but now won't.
bool RopeBuilder::try_share(const BlockRef& block) {
  if (!text_.empty()) {
    if (text_.size() < kLeafBytesMin) return false;
    add_leaf(text_);
    text_.clear();
  }
  if (block->before != lexing()) return false;
  while (!blocks_.empty() && blocks_.back()->level < block->level) {
    const std::size_t count = count_lowest();
    if (count < kChildrenMin) return false;
    give_parents(count);
  }
  blocks_.push_back(block);
  return true;
}

std::size_t RopeBuilder::count_lowest() const {
  const auto is_higher = [&](const BlockRef& one) { return one->level > blocks_.back()->level; };
  return static_cast<std::size_t>(blocks_.end() - std::ranges::partition_point(blocks_, is_higher));
}

void RopeBuilder::note_opened(const Block& block) {
  if (!block.names()) return;
  std::vector<const Block*>& opened = opened_[block.level - 1U];
  if (opened.empty() || opened.back() != &block) opened.push_back(&block);
}

// Distributes the last `count` blocks evenly among new parents. If the number of parents stays the
// same, each new parent's NameFilter is based on that of the parent that it replaces. The root gets
// no filter: a filter lets a search skip a block, and no search skips the root.
void RopeBuilder::give_parents(std::size_t count, bool is_root) {
  const std::size_t level = blocks_.back()->level;
  const bool has_names = level < opened_.size() && !is_root;
  const std::size_t parents = (count - 1) / Block::kChildrenMax + 1;
  std::vector<const Block*> former;
  if (has_names) former.swap(opened_[level]);
  std::size_t done = blocks_.size() - count;
  for (std::size_t left = parents; left > 0; --left) {
    const std::span<BlockRef> taken = std::span(blocks_).last(count).first(count / left);
    collection::Ref<NameFilter> names;
    if (has_names)
      names = NameFilter::of(taken, former.size() == parents ? former[parents - left] : nullptr);
    blocks_[done++] = Block::make_parent(taken, std::move(names));
    count -= taken.size();
  }
  blocks_.resize(done);
}

}  // namespace holdfast::json
