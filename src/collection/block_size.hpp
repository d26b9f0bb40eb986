#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>

namespace holdfast::collection {

// Returns how many bytes jemalloc really allocates for a request of this size. Its size classes are
// multiples of 16, with at most four from one power of two to the next.
constexpr std::size_t allocated_for(std::size_t bytes) {
  const std::size_t step = std::max<std::size_t>(std::bit_floor(bytes) / 4, 16);
  return (bytes + step - 1) & ~(step - 1);
}

}  // namespace holdfast::collection
