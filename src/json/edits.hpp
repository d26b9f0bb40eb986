#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <string>
#include <string_view>

#include "json/document.hpp"
#include "json/value.hpp"

namespace holdfast::json {

// Collects changes to one document, and applies them in one pass to make a new version. A change
// inside a removed or replaced value is ignored, and so is a second change at the same position.
class Edits {
 public:
  enum class Error : std::uint8_t { kTooDeep, kTooLong };
  struct Result {
    Document document;
    std::size_t changes = 0;  // the number of changes that took effect
    // The old and the new document share most of their memory. This estimates the bytes of the old
    // one that are not shared, because they were removed or had to be copied.
    std::uint64_t unshared_bytes = 0;
  };

  // The document may not grow beyond `bytes_max`.
  explicit Edits(std::uint32_t bytes_max, Rules rules = {})
      : bytes_max_(bytes_max), rules_(rules) {}

  // New text must be in compact form, and `depth` is its nesting depth; see Compact. `items` is a
  // comma-separated list of elements or members.
  void replace(const Value& value, std::string_view text, std::uint32_t depth = 0);
  void insert_before(const Value& child, std::string_view items, std::uint32_t depth);
  void append(const Value& container, std::string_view items, std::uint32_t depth);
  void extend_string(const Value& string, std::string_view escaped);
  // Removes children of one container, from `first` up to and including `last`.
  void erase(const Value& first, const Value& last);
  // Applies a merge patch (RFC 7396). Stops partway if `limit` is reached.
  void merge(const Value& target, const Value& patch, std::uint32_t depth, const WorkLimit& limit);

  bool empty() const { return splices_.empty() && !error_; }
  // REQUIRES: every Value that was edited belongs to `document`.
  std::expected<Result, Error> apply_to(const Document& document);

 private:
  struct Splice {
    Range removed;
    Range added;  // the position of the new text in Edits::added_
    bool has_items = false;
  };

  void add(Range removed, std::string_view text, bool has_items, std::uint32_t depth);

  std::uint32_t bytes_max_;
  Rules rules_;
  std::deque<Splice> splices_;  // not a vector, which needs triple the memory while it grows
  std::string added_;
  std::optional<Error> error_;
};

}  // namespace holdfast::json
