#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "search/packed_strings.hpp"
#include "search/paging.hpp"

namespace holdfast::search {

// Returns the reply to Paging::Kind::kOpenCursor, from which the client's node makes CursorRows.
std::string encode_cursor(const Part& result);

// The rows of a cursor. They are stored by columns, so that cursors over the same documents share
// their keys and values, even if their queries, orders and other properties differ.
class CursorRows {
 public:
  // `encoded` is a result of encode_cursor(). `known` are the dictionaries of other cursors.
  CursorRows(std::string_view encoded, const Dictionaries& known);
  // Estimates the work of the constructor, in nanoseconds.
  static std::uint64_t work_for(std::string_view encoded) { return 8 * encoded.size(); }

  std::size_t size() const { return size_; }
  // The name of the index that was searched. It is empty if the shards have not told it.
  std::string_view index() const { return origin_.size() > 1 ? origin_[1] : std::string_view(); }
  // Returns the encoded Paging for up to `count` rows from the row `next` on, and advances `next`.
  std::string next_page(std::size_t& next, std::uint64_t count) const;

  Dictionaries dictionaries() const;
  std::size_t bytes() const;  // the memory usage without the dictionaries

 private:
  std::vector<std::string> origin_;  // see cursor_origin()
  std::uint64_t total_ = 0;
  std::size_t size_ = 0;
  // The keys, then each row's first property, and so on. A row has no other field that a page
  // needs.
  std::vector<PackedStrings> columns_;
};

}  // namespace holdfast::search
