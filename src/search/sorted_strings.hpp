#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::search {

// An immutable, sorted list of strings that takes little memory. It uses front coding: a string is
// stored without the prefix that it shares with the one before it, except at the start of a block.
class SortedStrings {
 public:
  explicit SortedStrings(std::span<const std::string_view> sorted);

  std::size_t size() const { return size_; }
  std::size_t bytes() const;                   // the memory usage
  std::string at(std::size_t position) const;  // REQUIRES: position < size()
  // Calls visit(position, string) for all strings, in order.
  void for_each(const std::function<void(std::size_t, std::string_view)>& visit) const;

 private:
  struct Block {
    std::size_t first = 0;   // the position of its first string
    std::size_t offset = 0;  // where it begins in `coded_`
  };

  // For each string, this has the length of the shared prefix, that of the rest, and the rest.
  std::string coded_;
  std::vector<Block> blocks_;
  std::size_t size_ = 0;
};

}  // namespace holdfast::search
