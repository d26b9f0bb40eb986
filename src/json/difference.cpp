#include "json/difference.hpp"

#include <algorithm>
#include <unordered_map>

namespace holdfast::json {
namespace {

// Calls visit(block, offset) for the blocks of a level that lie wholly in the range.
template <class Visit>
void visit_level(const Block* block, std::uint32_t offset, Range range, int level,
                 const Visit& visit) {
  const std::uint32_t end = offset + block->bytes;
  if (block->level < level || end <= range.begin || offset >= range.end) return;
  if (block->level == level) {
    if (offset >= range.begin && end <= range.end) visit(block, offset);
    return;
  }
  for (const BlockRef& child : block->children()) {
    visit_level(child.get(), offset, range, level, visit);
    offset += child->bytes;
  }
}

std::string text_in(const Block* root, Range range) {
  std::string text;
  append_range(root, range, text);
  return text;
}

// Returns filler bytes that take the lexer from the state `from` to the state `to`.
std::string bridge(Lexing from, Lexing to) {
  std::string text;
  if (from.is_escaped) text += 'n';
  if (from.is_in_string != to.is_in_string) text += '"';
  if (to.is_escaped) text += '\\';
  return text;
}

}  // namespace

Difference::Difference(const Document& before, Document after) : after_(std::move(after)) {
  const Block* root = before.blocks();
  search(root, {{0, before.size()}, {0, after_.size()}}, root == nullptr ? 0 : root->level);
  std::ranges::reverse(gaps_);
}

// Narrows down `gap`, a pair of ranges in which the two versions may differ. First finds the blocks
// at `level` that both versions share, which are unchanged. Then searches the ranges between those
// blocks, one level lower.
void Difference::search(const Block* before, Gap gap, int level) {
  constexpr std::uint64_t kBlockEffort = 8;
  if (level < 0 || gap.removed.empty() || gap.added.empty()) return add_trimmed(before, gap);
  std::unordered_map<const Block*, std::uint32_t> older;
  visit_level(before, 0, gap.removed, level,
              [&](const Block* block, std::uint32_t offset) { older[block] = offset; });
  effort_ += kBlockEffort * older.size();
  visit_level(after_.blocks(), 0, gap.added, level, [&](const Block* block, std::uint32_t offset) {
    const auto shared = older.find(block);
    if (shared == older.end() || shared->second < gap.removed.begin) return;
    search(before, {{gap.removed.begin, shared->second}, {gap.added.begin, offset}}, level - 1);
    gap.removed.begin = shared->second + block->bytes;
    gap.added.begin = offset + block->bytes;
  });
  search(before, gap, level - 1);
}

void Difference::add_trimmed(const Block* before, Gap gap) {
  constexpr std::uint32_t kComparedMax = 2 * Block::kLeafBytesMax, kBytesInEffort = 16;
  Range& removed = gap.removed;
  Range& added = gap.added;
  std::uint32_t size = std::min({removed.size(), added.size(), kComparedMax});
  effort_ += size / kBytesInEffort;
  std::string old = text_in(before, {removed.begin, removed.begin + size});
  std::string now = text_in(after_.blocks(), {added.begin, added.begin + size});
  const auto head = static_cast<std::uint32_t>(std::ranges::mismatch(old, now).in1 - old.begin());
  removed.begin += head;
  added.begin += head;

  size = std::min({removed.size(), added.size(), kComparedMax});
  old = text_in(before, {removed.end - size, removed.end});
  now = text_in(after_.blocks(), {added.end - size, added.end});
  const auto tail = static_cast<std::uint32_t>(
      std::mismatch(old.rbegin(), old.rend(), now.rbegin()).first - old.rbegin());
  removed.end -= tail;
  added.end -= tail;
  if (!removed.empty() || !added.empty()) gaps_.push_back(gap);
}

std::uint64_t Difference::bytes_left() const {
  std::uint64_t sum = 0;
  for (const Gap& gap : gaps_) sum += gap.added.size();
  return sum;
}

Difference::Splice Difference::next(std::size_t bytes) {
  Gap& gap = gaps_.back();
  const auto size = std::min<std::size_t>(std::max<std::size_t>(bytes, 1), gap.added.size());
  const Range part{gap.added.begin, static_cast<std::uint32_t>(gap.added.begin + size)};
  Splice splice{part.begin, gap.removed.size(), text_in(after_.blocks(), part)};
  if (part == gap.added) {
    gaps_.pop_back();
    return splice;
  }
  // The new text is too long for one splice, and the cut may fall inside a string. The unbalanced
  // quote would make Document::splice() rescan the whole rest of the document. So append a filler
  // that balances the quote. The next splice removes the filler.
  const std::string filler = bridge(read_prefix(*after_.blocks(), part.end).lexing,
                                    read_prefix(*after_.blocks(), gap.added.end).lexing);
  splice.added += filler;
  gap = {{0, static_cast<std::uint32_t>(filler.size())}, {part.end, gap.added.end}};
  return splice;
}

}  // namespace holdfast::json
