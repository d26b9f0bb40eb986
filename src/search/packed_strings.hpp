#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "search/sorted_strings.hpp"

namespace holdfast::search {

using Dictionaries = std::vector<std::shared_ptr<const SortedStrings>>;

// An immutable sequence of strings, each of which is stored as its position in a dictionary.
// Sequences that have many strings in common share their dictionaries, whatever their orders. Such
// a sequence takes one or two bytes of its own for each string.
class PackedStrings {
 public:
  // Uses those of the `known` dictionaries that help, and makes one for the remaining strings.
  PackedStrings(std::span<const std::string_view> strings, const Dictionaries& known);

  std::string at(std::size_t index) const;
  const Dictionaries& dictionaries() const { return dictionaries_; }
  std::size_t bytes() const;  // the memory usage without the dictionaries

 private:
  static constexpr std::size_t kBlockPositions = 128;

  // The positions of a block are stored as their distances from the least one.
  struct Block {
    std::size_t first_bit = 0;
    std::uint32_t least = 0;
    std::uint32_t width = 0;  // bits for each distance
  };

  // Fills dictionaries_, and returns the position of each of the `distinct` strings, which are
  // sorted.
  std::vector<std::uint32_t> choose_dictionaries(std::span<const std::string_view> distinct,
                                                 const Dictionaries& known);
  void add_block(std::span<const std::uint32_t> positions);

  Dictionaries dictionaries_;  // positions count through all of these, in this order
  std::vector<Block> blocks_;
  std::vector<bool> bits_;
};

}  // namespace holdfast::search
