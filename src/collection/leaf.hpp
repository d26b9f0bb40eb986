#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <functional>
#include <initializer_list>
#include <string_view>

#include "collection/shared.hpp"

namespace holdfast::collection {

class Compaction;

// Bytes that are too long for a leaf. They never change, so copies of a leaf share them.
class Blob : public Shared {
 public:
  static Ref<Blob> make(std::string_view bytes);
  // Makes a blob to which many cells refer. It does not count as memory of any of them.
  static Ref<Blob> make_common(std::string_view bytes);
  static void destroy(Blob* blob);

  std::string_view view() const { return {reinterpret_cast<const char*>(this + 1), size_}; }
  std::uint64_t digest() const { return digest_; }
  std::size_t memory_bytes() const { return sizeof(Blob) + size_; }
  bool is_common() const { return is_common_; }

 private:
  Blob() = default;

  bool is_common_ = false;
  std::size_t size_ = 0;
  std::uint64_t digest_ = 0;
};
static_assert(sizeof(Blob) == 24, "the size is part of the replicated weight of a cell");

// A byte string in a leaf, together with a mark whose meaning is up to the collection. The cell of
// a long string ends with a blob. Valid until the leaf changes.
struct Cell {
  std::string_view bytes;      // without those of the blob
  const Blob* blob = nullptr;  // null: all bytes are in the leaf
  bool mark = false;

  // The bytes after the first `skipped` ones, which must not be in the blob.
  std::string_view text(std::size_t skipped = 0) const {
    return blob != nullptr ? blob->view() : bytes.substr(skipped);
  }
  std::uint64_t digest() const;
  // The bytes in the leaf and in the blob.
  std::size_t weight() const {
    return bytes.size() + (blob != nullptr ? sizeof(Blob*) + blob->memory_bytes() : 0);
  }
  // Another owner of the blob, or null.
  Ref<Blob> share_blob() const {
    if (blob != nullptr) blob->add_owner();
    return Ref<Blob>(const_cast<Blob*>(blob));
  }
};

// Lets the cell of another tree that shares this cell's blob use a copy of it. Returns false if
// that is not possible.
using RelinkTwin = std::function<bool(const Cell& cell, const Blob& copy)>;

// Compares many strings with one. Similar strings mostly differ at their ends, so the last bytes
// are compared first, with a single instruction.
class Wanted {
 public:
  static constexpr std::size_t kEndBytes = 4;

  explicit Wanted(std::string_view text) : text_(text), end_(end_of(text)) {}
  bool operator==(std::string_view other) const {
    return other.size() == text_.size() && end_of(other) == end_ &&
           (other.size() <= kPieceBytes ? other == text_ : equals_long(other));
  }
  // Compares only the last kEndBytes. REQUIRES: both strings have so many.
  bool may_end_at(const char* end) const { return end_of({end - kEndBytes, kEndBytes}) == end_; }

 private:
  static constexpr std::size_t kPieceBytes = 1024;

  bool equals_long(std::string_view other) const;
  static std::uint32_t end_of(std::string_view text) {
    std::uint32_t end = 0;
    if (text.size() < sizeof(end))
      return text.empty() ? 0 : static_cast<unsigned char>(text.back());
    std::memcpy(&end, text.end() - sizeof(end), sizeof(end));
    return end;
  }

  std::string_view text_;
  std::uint32_t end_;
};

// A cell that is about to be stored.
class NewCell {
 public:
  // Longer strings should be in a blob, so that a leaf has more than a few cells.
  static constexpr std::size_t kShortMax = 480;
  static constexpr std::size_t kBytesMax = 4200;

  // The bytes are these parts, one after another, and those of the blob if there is one.
  // REQUIRES: the parts have at most kBytesMax bytes.
  explicit NewCell(std::initializer_list<std::string_view> parts, Ref<Blob> blob = {},
                   bool mark = false)
      : blob_(std::move(blob)), mark_(mark) {
    for (const std::string_view part : parts) put(part);
  }
  // The same for a text after other parts. It goes into a blob if it is long.
  NewCell(std::initializer_list<std::string_view> parts, std::string_view text, bool mark = false)
      : NewCell(parts, text.size() > kShortMax ? Blob::make(text) : Ref<Blob>(), mark) {
    if (!blob_) put(text);
  }
  NewCell(const NewCell&) = delete;
  NewCell& operator=(const NewCell&) = delete;

  std::size_t leaf_bytes() const { return size_ + (blob_ ? sizeof(Blob*) : 0); }
  Cell cell() const { return {{bytes_, size_}, blob_.get(), mark_}; }

 private:
  void put(std::string_view part) { size_ += part.copy(bytes_ + size_, part.size()); }

  Ref<Blob> blob_;
  std::size_t size_ = 0;
  bool mark_;
  // A copy, because the parts may be in the leaf that is about to change.
  char bytes_[kBytesMax];
};

// The part that leaves and inner nodes of a tree have in common.
struct Node : Shared {
  Node(std::uint8_t node_level, std::uint8_t node_tag) : level(node_level), tag(node_tag) {}
  static void destroy(Node* node);

  const std::uint8_t level;  // 0: a leaf, or a Stub
  const std::uint8_t tag;    // see Tree::tag()
  std::uint16_t size = 0;    // number of cells, or of children
};

// A block of memory with cells. After this header, there are the bytes of all cells without gaps,
// then unused memory, and at the end of the block a number of 16 bits for each cell: the offset at
// which its bytes end, and two flags. The numbers are in reverse order. So a short string needs two
// bytes more than its length, as in a listpack of Redis, and any cell is found at once.
class Leaf : public Node {
 public:
  // The cells of a leaf have at most this many bytes.
  static constexpr std::size_t kBytesMax = (1 << 14) - 1;
  // The cells begin right after the last member.
  static constexpr std::size_t kHeaderBytes = sizeof(Node) + 4 * sizeof(std::uint16_t);
  // The block of a leaf with this tag ends with the digest of its cells.
  static constexpr std::uint8_t kKeepsDigest = 1;
  static constexpr std::size_t fixed_bytes(std::uint8_t leaf_tag) {
    return kHeaderBytes + (leaf_tag == kKeepsDigest ? sizeof(std::uint64_t) : 0);
  }

  static Ref<Node> make(std::uint8_t tag);
  static void destroy(Leaf* leaf);

  [[gnu::always_inline]] Cell operator[](std::size_t index) const {
    const std::uint16_t slot = slot_at(index);
    const std::size_t begin = begin_of(index);
    const std::size_t bytes = (slot & kOffset) - begin;
    if ((slot & kHasBlob) == 0) return {{data() + begin, bytes}, nullptr, (slot & kMark) != 0};
    const std::size_t head = bytes - sizeof(Blob*);
    return {{data() + begin, head}, blob_at(begin + head), (slot & kMark) != 0};
  }
  // The index of the first cell from `index` on for which matches(cell) is true, or `size`.
  template <class Matches>
  [[gnu::flatten]] std::size_t find_if(const Matches& matches, std::size_t index = 0) const {
    const std::size_t count = size;
    if (blobs_ > 0) {
      while (index < count && !matches((*this)[index])) ++index;
      return index;
    }
    for (std::size_t begin = begin_of(index); index < count; ++index) {
      const std::uint16_t slot = slot_at(index);
      const std::size_t end = slot & kOffset;
      if (matches(Cell{{data() + begin, end - begin}, nullptr, (slot & kMark) != 0})) break;
      begin = end;
    }
    return index;
  }
  // The memory that the first `count` cells need, without their blobs.
  std::size_t bytes_of(std::size_t count) const { return begin_of(count) + 2 * count; }
  std::size_t memory_bytes() const { return fixed_bytes(tag) + capacity_; }
  bool has_blobs() const { return blobs_ > 0; }
  // The sums over the blobs of the cells from `begin` to `end`.
  struct BlobBytes {
    std::size_t weight = 0;
    std::size_t memory = 0;  // with the allocator's rounding
    std::size_t text = 0;    // without their headers
  };
  BlobBytes blob_bytes(std::size_t begin, std::size_t end) const {
    return blobs_ == 0 ? BlobBytes() : sum_blobs(begin, end);
  }
  // The tree notes these sums over all cells here.
  struct Notes {
    // The cells weigh this much less than their plain forms. It wraps around if they weigh more.
    std::size_t saved_bytes = 0;
    // Their Tree::text_bytes(), less the bytes of their blobs. It may wrap around, too.
    std::size_t text_bytes = 0;
    std::uint64_t digest = 0;  // zero without kKeepsDigest
  };
  Notes notes() const {
    Notes kept{.saved_bytes = static_cast<std::size_t>(saved_),
               .text_bytes = static_cast<std::size_t>(text_)};
    if (tag == kKeepsDigest) std::memcpy(&kept.digest, data() + capacity_, sizeof(kept.digest));
    return kept;
  }
  void set_notes(const Notes& sums) {
    saved_ = static_cast<std::int16_t>(sums.saved_bytes);
    text_ = static_cast<std::int16_t>(sums.text_bytes);
    if (tag == kKeepsDigest) std::memcpy(data() + capacity_, &sums.digest, sizeof(sums.digest));
  }

  // Replaces `removed` cells, from `index` on, by `added`, which may be null. `leaf` is replaced by
  // a copy if it has other owners or not enough memory.
  // REQUIRES: the leaf's bytes stay within kBytesMax; removed <= 1 if something is added.
  static void replace(Ref<Node>& leaf, std::size_t index, std::size_t removed,
                      const NewCell* added);

  // Gives unused memory back. REQUIRES: the leaf has no other owner.
  static void shrink(Ref<Node>& leaf);

  // Moves the leaf and its blobs as `compaction` asks. REQUIRES: the leaf has no other owner.
  static void compact(Ref<Node>& leaf, Compaction& compaction, const RelinkTwin& relink_twin);
  // Replaces the blob of a cell by an equal one. REQUIRES: the leaf has no other owner.
  void relink(std::size_t index, const Blob& copy);

  // A part of a leaf's cells.
  struct Run {
    const Leaf* leaf;
    std::size_t begin;
    std::size_t end;
  };
  // A new leaf with the cells of all runs. REQUIRES: they fit.
  static Ref<Node> copy(std::uint8_t tag, std::initializer_list<Run> runs);

 private:
  static constexpr std::uint16_t kOffset = kBytesMax;
  static constexpr std::uint16_t kHasBlob = 1 << 14;
  static constexpr std::uint16_t kMark = 1 << 15;

  Leaf(std::uint8_t leaf_tag, std::size_t capacity)
      : Node(0, leaf_tag), capacity_(static_cast<std::uint16_t>(capacity)) {}
  static Leaf* allocate(std::uint8_t tag, std::size_t bytes);

  char* data() { return reinterpret_cast<char*>(this) + kHeaderBytes; }
  const char* data() const { return reinterpret_cast<const char*>(this) + kHeaderBytes; }
  // The number of the cell `index`; those of later cells are before it in memory.
  char* slot_address(std::size_t index) { return data() + capacity_ - 2 * (index + 1); }
  std::uint16_t slot_at(std::size_t index) const {
    std::uint16_t slot;
    std::memcpy(&slot, data() + capacity_ - 2 * (index + 1), sizeof(slot));
    return slot;
  }
  void set_slot(std::size_t index, std::size_t slot) {
    const auto value = static_cast<std::uint16_t>(slot);
    std::memcpy(slot_address(index), &value, sizeof(value));
  }
  std::size_t begin_of(std::size_t index) const {
    return index == 0 ? 0 : slot_at(index - 1) & kOffset;
  }
  const Blob* blob_at(std::size_t offset) const {
    const Blob* blob;
    std::memcpy(&blob, data() + offset, sizeof(blob));
    return blob;
  }
  // Adds `change` to the offsets of the cells from `begin` to `end`.
  void shift(std::size_t begin, std::size_t end, std::size_t change);
  BlobBytes sum_blobs(std::size_t begin, std::size_t end) const;
  void own_blobs(std::size_t begin, std::size_t end);
  void disown_blobs(std::size_t begin, std::size_t end);

  std::uint16_t capacity_;   // bytes for the cells and their numbers
  std::uint16_t blobs_ = 0;  // cells that have one
  std::int16_t saved_ = 0;
  std::int16_t text_ = 0;
};

inline const Leaf& as_leaf(const Node& node) {
  return static_cast<const Leaf&>(node);
}

}  // namespace holdfast::collection
