#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>

#include "collection/shared.hpp"

namespace holdfast::json {

struct Block;

// The place of one member name in a Bloom filter: four bits within a single 64-bit word. Both the
// word and the bits are derived from the name's checksum.
struct FilterProbe {
  std::size_t word_among(std::size_t words) const { return place * words >> 32; }

  std::size_t place = 0;  // a 32-bit hash that selects the word
  std::uint64_t bits = 0;
};

// A Bloom filter of the labels (member names) in all leaves below a block, so that the search for a
// member can skip that block. A new version of the block shares the old version's filter, and adds
// its labels in place. That is safe even while other threads read the old version, because extra
// labels only cause false positives.
class alignas(8) NameFilter : public collection::Shared {
 public:
  // Blocks above this level of the rope have no filter, because rebuilding it would take too long.
  static constexpr int kLevelMax = 2;

  // Returns a filter for a new parent of `children`, or null if they contain no member names.
  // `former` is the block that the new parent replaces, or null.
  static collection::Ref<NameFilter> of(std::span<const collection::Ref<Block>> children,
                                        const Block* former);
  static void destroy(NameFilter* filter);

  bool may_have(const FilterProbe& probe) const {
    return (~word_for(probe).load(std::memory_order_relaxed) & probe.bits) == 0;
  }
  std::uint32_t memory() const;

 private:
  using Word = std::atomic<std::uint64_t>;

  explicit NameFilter(std::uint32_t words);
  Word& word_for(const FilterProbe& probe) const {
    return reinterpret_cast<Word*>(const_cast<NameFilter*>(this) + 1)[probe.word_among(words_)];
  }
  void add_labels_of(std::span<const Block* const> leaves);

  std::uint32_t words_;
  std::atomic<std::uint32_t> labels_{0};  // the number of labels that set at least one new bit
};

}  // namespace holdfast::json
