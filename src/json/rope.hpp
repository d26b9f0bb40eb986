#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "collection/shared.hpp"
#include "json/name_filter.hpp"

namespace holdfast::json {

// The bytes of a text from `begin` up to `end`, which is excluded.
struct Range {
  std::uint32_t begin = 0;
  std::uint32_t end = 0;

  std::uint32_t size() const { return end - begin; }
  bool empty() const { return begin == end; }
  bool operator==(const Range&) const = default;
};

// The lexer's state between two bytes of JSON text.
struct Lexing {
  bool is_in_string : 1 = false;
  bool is_escaped : 1 = false;

  bool operator==(const Lexing&) const = default;
};

// How the brackets in a range of text change the nesting depth, relative to the depth at its start.
struct Nesting {
  std::int32_t change = 0;
  std::int32_t lowest = 0;
  std::uint32_t commas = 0;  // the number of commas at the depth `lowest`
};

constexpr bool opens(char byte) {
  return byte == '[' || byte == '{';
}
constexpr bool closes(char byte) {
  return byte == ']' || byte == '}';
}

using FilterProbes = std::array<FilterProbe, 2>;
FilterProbes probes_for(std::uint64_t label_checksum);

using BlockRef = collection::Ref<Block>;

// A node of a rope: a B+ tree whose leaves hold the parts of a text. Blocks are immutable, so
// versions of a document share them.
//
// Searches can skip whole blocks in two ways:
// - A search for the n-th element or a container's end uses `nesting`, as in a range min-max tree.
// - A search for a member uses the block's filter of labels. A label is the text `"name":`.
//
// In memory, a parent is followed by its children and a reference to its NameFilter. A leaf is
// followed by its Bloom filter and its text. A leaf's filter contains each label that follows a
// comma at the leaf's lowest nesting depth.
struct Block : collection::Shared {
  static constexpr std::size_t kLeafBytesMax = 2000;
  static constexpr std::size_t kChildrenMax = 32;
  static constexpr std::size_t kLabelsInWord = 4;  // member names per word of a leaf's filter

  // REQUIRES: `part` has 1 to kLeafBytesMax bytes, and `taken` has 1 to kChildrenMax blocks.
  static BlockRef make_leaf(std::string_view part, Lexing lexing);
  static BlockRef make_parent(std::span<BlockRef> taken, collection::Ref<NameFilter> names);
  static void destroy(Block* block);

  bool is_leaf() const { return level == 0; }
  std::span<const BlockRef> children() const {
    return {reinterpret_cast<const BlockRef*>(this + 1), is_leaf() ? 0U : words};
  }
  std::span<BlockRef> children() {
    return {reinterpret_cast<BlockRef*>(this + 1), is_leaf() ? 0U : words};
  }
  // Returns the filter of member names, which may be null. REQUIRES: !is_leaf().
  const collection::Ref<NameFilter>& names() const {
    return reinterpret_cast<const collection::Ref<NameFilter>*>(this + 1)[words];
  }
  // Scans the leaf's text again for the labels (member names, as `"name":`) from which its Bloom
  // filter was built, and appends their checksums.
  // REQUIRES, for this function and the next two: is_leaf().
  void append_labels(std::vector<std::uint64_t>& checksums) const;
  std::string_view text() const {
    return {reinterpret_cast<const char*>(this + 1) + sizeof(std::uint64_t) * words, bytes};
  }
  const std::uint64_t* word_for(const FilterProbe& probe) const {
    return reinterpret_cast<const std::uint64_t*>(this + 1) + probe.word_among(words);
  }

  bool may_have(const FilterProbes& label) const {
    if (!is_leaf()) return may_end_in_label || !names() || names()->may_have(label[0]);
    const auto is_set = [&](const FilterProbe& one) { return (~*word_for(one) & one.bits) == 0; };
    return may_end_in_label || (words > 0 && is_set(label[0]) && is_set(label[1]));
  }

  std::uint8_t level : 7 = 0;
  // Set if this leaf, or a leaf below this block, may end in the middle of a member name. The
  // filter lacks that name, so a lookup can't skip the block.
  bool may_end_in_label : 1 = false;
  std::uint8_t words = 0;  // a leaf's filter size in 64-bit words, or a parent's number of children
  Lexing before;
  Lexing after;
  std::uint32_t bytes = 0;  // the length of all text in this subtree
  Nesting nesting;
  std::uint32_t escape_bytes = 0;  // how many bytes shorter the text would be after unescaping
  std::uint32_t memory = 0;
  std::uint64_t digest = 0;  // a polynomial hash of the text, independent of block boundaries
  std::uint64_t factor = 1;  // the base of the polynomial to the power of `bytes`
};

// A position in a rope's text. It caches a pointer into the leaf, so that reading on needs no
// search from the root. At the end of the text, byte() is zero.
class Place {
 public:
  explicit Place(const Block* root, std::uint32_t offset = 0);
  Place(const Block* root, std::uint32_t offset, std::string_view rest)
      : root_(root),
        bytes_(rest.begin()),
        left_(static_cast<std::uint32_t>(rest.size())),
        offset_(offset) {}

  const Block* root() const { return root_; }
  std::uint32_t offset() const { return offset_; }
  char byte() const { return left_ == 0 ? '\0' : *bytes_; }
  std::string_view rest() const { return {bytes_, left_}; }  // up to the end of the leaf
  Place after(std::size_t bytes) const {
    const auto later = static_cast<std::uint32_t>(offset_ + bytes);
    return bytes < left_ ? Place(root_, later, {bytes_ + bytes, left_ - bytes})
                         : Place(root_, later);
  }

 private:
  const Block* root_;
  const char* bytes_ = nullptr;
  std::uint32_t left_ = 0;
  std::uint32_t offset_ = 0;
};

// Appends a range of the rope's text to `out`. REQUIRES: the range lies within the text.
void append_range(const Block* root, Range range, std::string& out);

// Describes the first bytes of a text: the lexer's state after them, and how many bytes shorter
// they would be after unescaping.
struct Prefix {
  Lexing lexing;
  std::uint32_t escape_bytes = 0;
};
Prefix read_prefix(const Block& block, std::uint32_t bytes);

}  // namespace holdfast::json
