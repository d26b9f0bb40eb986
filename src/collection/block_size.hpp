#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>

namespace holdfast::collection {

// Rounds up to jemalloc's size class. The classes are multiples of 16, at most four per doubling.
constexpr std::size_t allocated_for(std::size_t bytes) {
  const std::size_t step = std::max<std::size_t>(std::bit_floor(bytes) / 4, 16);
  return (bytes + step - 1) & ~(step - 1);
}

}  // namespace holdfast::collection
