#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "collection/shared.hpp"

namespace holdfast::collection {

class Compaction;

// A fixed number of 64-bit words, which are zero at first. They are stored in a radix tree of
// pages. A copy shares all pages, and a write copies only the path to the changed page.
//
// A Bloom filter writes at random positions, so with plain copy-on-write, a few thousand writes
// would copy all of its pages. A write to a shared page therefore goes into an overlay: a list of
// the newly set bits. Once the page is no longer shared, the overlay is merged into it. If an
// overlay grows to half a page before then, the page is copied after all.
class BitPages {
 public:
  static constexpr std::size_t kPageWords = 511;  // with its header, a page fills 4 KiB
  static constexpr std::size_t kPageBytes = 8 * kPageWords;
  static constexpr std::size_t kOverlayBytesPerBit = 4;  // an upper bound, including spare capacity
  using PageBuffer = std::array<std::uint64_t, kPageWords>;

  // Each page is allocated when it is first written, or by allocate().
  explicit BitPages(std::uint64_t words);
  // The copy shares all pages with `original`. An overlay can't be merged into a shared page, so
  // this constructor first merges the recent overlays of those pages that are not shared yet.
  BitPages(const BitPages& original);
  BitPages& operator=(const BitPages& original) { return *this = BitPages(original); }
  BitPages(BitPages&&) noexcept = default;
  BitPages& operator=(BitPages&&) noexcept = default;
  ~BitPages() = default;
  void allocate();

  std::uint64_t words() const { return words_; }
  std::uint64_t pages() const { return (words_ + kPageWords - 1) / kPageWords; }
  std::uint64_t digest() const { return digest_; }

  // REQUIRES: index < words().
  std::uint64_t word(std::uint64_t index) const;
  void set_word(std::uint64_t index, std::uint64_t value);
  // Returns the bytes of a page; the last page may be shorter. The result may point into `buffer`.
  // REQUIRES: number < pages().
  std::string_view page(std::uint64_t number, PageBuffer& buffer) const;
  // Whether both objects share the memory of this page, which implies equal contents.
  bool shares_page(const BitPages& other, std::uint64_t number) const {
    return find_page(number) == other.find_page(number);
  }
  // Overwrites bytes at a byte offset. REQUIRES: offset + bytes.size() <= 8 * words().
  void write(std::uint64_t offset, std::string_view bytes);

  void compact(Compaction& compaction);

 private:
  // The header of a tree node. In memory, the header is followed by:
  // - for a page, the words;
  // - for a branch, the children;
  // - for an overlay, a reference to the page, and then the sorted indexes of the set bits.
  struct alignas(8) Block : Shared {
    enum class Kind : std::uint8_t { kBranch, kPage, kOverlay };

    // Returns a copy of `original`, or a zeroed block if `original` is null.
    static Ref<Block> make(Block* original, Kind kind, std::size_t size);
    static Ref<Block> make_overlay(Ref<Block> page, std::span<const std::uint16_t> bits);
    static void destroy(Block* block);

    std::uint64_t* words() { return reinterpret_cast<std::uint64_t*>(this + 1); }
    Ref<Block>* children() { return reinterpret_cast<Ref<Block>*>(this + 1); }
    std::span<std::uint16_t> bits() {
      return {reinterpret_cast<std::uint16_t*>(words() + 1), size};
    }

    Kind kind = Kind::kBranch;
    std::uint16_t size = 0;  // the number of words, children or bits, depending on `kind`
  };

  std::size_t words_of_page(std::uint64_t number) const;
  // Returns the page, or its overlay if it has one. Returns null for a page that is not allocated.
  Block* find_page(std::uint64_t number) const;
  Ref<Block>& own_path(std::uint64_t number);
  std::uint64_t* own_page(Ref<Block>& place, std::uint64_t number) const;
  static bool needs_overlay(const Ref<Block>& place);
  void add_to_overlay(Ref<Block>& place, std::uint64_t number, std::uint16_t bit);
  void merge_new_overlays() const;

  mutable Ref<Block> root_;
  std::uint64_t words_;
  std::uint64_t digest_ = 0;
  unsigned path_bits_ = 0;  // the number of branch levels in the tree, times kBranchBits
  mutable std::vector<std::uint32_t> overlaid_;  // pages that got an overlay since the last copy
};

}  // namespace holdfast::collection
