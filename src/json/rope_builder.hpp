#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "json/rope.hpp"

namespace holdfast::json {

// Builds a rope from left to right, from new text and from ranges of an older rope, whose blocks it
// shares where possible. Only the last block of each level may be nearly empty, so a rope stays
// compact after any changes.
class RopeBuilder {
 public:
  RopeBuilder() { text_.reserve(Block::kLeafBytesMax); }

  void append(std::string_view text);
  // Appends a range of the text of `rope`. REQUIRES: the range lies within that text.
  void append(const BlockRef& rope, Range range);
  // Appends the text of `rope` from `offset` on. Returns the root of the new rope, or null if the
  // new rope is empty.
  BlockRef finish(const BlockRef& rope = {}, std::uint32_t offset = 0);

 private:
  void add_leaf(std::string_view text);
  bool try_share(const BlockRef& block);
  Lexing lexing() const { return blocks_.empty() ? Lexing() : blocks_.back()->after; }
  std::size_t count_lowest() const;
  void note_opened(const Block& block);
  void give_parents(std::size_t count, bool is_root = false);

  std::vector<BlockRef> blocks_;  // the blocks without a parent yet, by descending level
  std::string text_;              // the text after blocks_ that is not in a leaf yet
  // The parents in the old rope that are being rebuilt, by level. The new parents that replace them
  // can reuse their NameFilters.
  std::array<std::vector<const Block*>, NameFilter::kLevelMax> opened_;
};

}  // namespace holdfast::json
