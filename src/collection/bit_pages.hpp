#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "collection/shared.hpp"

namespace holdfast::collection {

class Compaction;

// A fixed number of 64-bit words, which are zero at first. They are stored in a radix tree of
// pages. A copy shares all pages, and a change copies only its page and the path to it.
class BitPages {
 public:
  static constexpr std::size_t kPageWords = 511;  // with its header, a page fills 4 KiB
  static constexpr std::size_t kPageBytes = 8 * kPageWords;

  // A page takes memory from its first change on, or after allocate().
  explicit BitPages(std::uint64_t words);
  void allocate();

  std::uint64_t words() const { return words_; }
  std::uint64_t pages() const { return (words_ + kPageWords - 1) / kPageWords; }
  std::uint64_t digest() const { return digest_; }

  // REQUIRES: index < words().
  std::uint64_t word(std::uint64_t index) const;
  void set_word(std::uint64_t index, std::uint64_t value);
  // The last page may be shorter. Pages with the same address are equal. REQUIRES: number <
  // pages().
  std::string_view page(std::uint64_t number) const;
  // Overwrites bytes. REQUIRES: they end within the words.
  void write(std::uint64_t offset, std::string_view bytes);

  void compact(Compaction& compaction);

 private:
  // The words of a page, or the children of a branch, follow this header.
  struct alignas(8) Block : Shared {
    // Copies `original`, or is filled with zeros if that is null.
    static Ref<Block> make(Block* original, bool is_page, std::size_t size);
    static void destroy(Block* block);

    std::uint64_t* words() { return reinterpret_cast<std::uint64_t*>(this + 1); }
    Ref<Block>* children() { return reinterpret_cast<Ref<Block>*>(this + 1); }

    bool is_page = false;
    std::uint16_t size = 0;
  };

  std::size_t words_of_page(std::uint64_t number) const;
  const std::uint64_t* find_page(std::uint64_t number) const;
  std::uint64_t* own_page(std::uint64_t number);

  Ref<Block> root_;
  std::uint64_t words_;
  std::uint64_t digest_ = 0;
  unsigned path_bits_ = 0;  // the bits of a page's number that the branches use
};

}  // namespace holdfast::collection
