#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace holdfast::kv {

struct Range {
  std::size_t first = 0;
  std::size_t count = 0;
};

// Resolves a client's range "from first to last" in `size` items. Both ends are included, and
// negative numbers count from the end. Returns nullopt if the range is empty.
inline std::optional<Range> resolve_range(std::int64_t first, std::int64_t last, std::size_t size) {
  const auto end = static_cast<std::int64_t>(size);
  const auto from_start = [end](std::int64_t at) {
    return std::max<std::int64_t>(at < 0 ? at + end : at, 0);
  };
  first = from_start(first);
  last = std::min(from_start(last), end - 1);
  if (first > last) return std::nullopt;
  return Range{static_cast<std::size_t>(first), static_cast<std::size_t>(last - first + 1)};
}

// The same for the elements of a collection. Here, a range that ends before the first element is
// empty.
inline std::optional<Range> resolve_indexes(std::int64_t first, std::int64_t last,
                                            std::size_t size) {
  if (last < 0 && last + static_cast<std::int64_t>(size) < 0) return std::nullopt;
  return resolve_range(first, last, size);
}

// Returns true if both numbers are negative and in the wrong order, such as -1 to -5. Some commands
// treat this as an empty range, but resolve_range() returns the first item if both ends are before
// the beginning.
inline bool is_backwards(std::int64_t first, std::int64_t last) {
  return first < 0 && last < 0 && first > last;
}

}  // namespace holdfast::kv
