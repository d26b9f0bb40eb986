#include "json/rope_builder.hpp"

#include <algorithm>

namespace holdfast::json {
namespace {

constexpr std::size_t kLeafBytesMin = 700;
constexpr std::size_t kLeafBytesUsual = 1536 - sizeof(Block);
constexpr std::size_t kChildrenMin = Block::kChildrenMax / 4;

// A leaf should end before a member, because its filter is useless if it ends within a label.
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

// A block at the very end of the range is opened, because it may be a nearly empty last one.
void RopeBuilder::append(const BlockRef& rope, Range range) {
  if (range.empty() || range.begin >= rope->bytes) return;
  if (range.begin == 0 && range.end > rope->bytes && try_share(rope)) return;
  if (rope->is_leaf()) return append(rope->text().substr(range.begin, range.size()));
  blocks_.reserve(3 * Block::kChildrenMax);
  for (const BlockRef& child : rope->children()) {
    if (range.begin < child->bytes) append(child, range);
    if (range.end <= child->bytes) break;
    range = {range.begin - std::min(range.begin, child->bytes), range.end - child->bytes};
  }
}

BlockRef RopeBuilder::finish(const BlockRef& rope, std::uint32_t offset) {
  if (rope) append(rope, {offset, UINT32_MAX});
  if (!text_.empty()) add_leaf(text_);
  if (blocks_.empty()) return {};
  while (blocks_.size() > 1) give_parents(count_lowest());
  BlockRef root = std::move(blocks_.front());
  while (root->children().size() == 1) root = root->children().front();
  return root;
}

void RopeBuilder::add_leaf(std::string_view text) {
  blocks_.push_back(Block::make_leaf(text, lexing()));
}

// Fails if a block before this one would stay too small.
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

// Replaces the last `count` blocks by parents of equal sizes.
void RopeBuilder::give_parents(std::size_t count) {
  std::size_t done = blocks_.size() - count;
  for (std::size_t left = (count - 1) / Block::kChildrenMax + 1; left > 0; --left) {
    const std::size_t taken = count / left;
    blocks_[done++] = Block::make_parent(std::span(blocks_).last(count).first(taken));
    count -= taken;
  }
  blocks_.resize(done);
}

}  // namespace holdfast::json
