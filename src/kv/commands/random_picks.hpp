#pragma once

#include <algorithm>
#include <boost/unordered/unordered_flat_set.hpp>
#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>
#include <vector>

#include "base/prng.hpp"
#include "kv/core/batch.hpp"
#include "kv/core/reply.hpp"
#include "kv/core/scratch_limit.hpp"

namespace holdfast::kv {

// Draws `count` different numbers below `size`, in ascending order (R. W. Floyd's algorithm).
// REQUIRES: count <= size.
inline std::vector<std::uint64_t> draw_different(Prng& prng, std::uint64_t size,
                                                 std::uint64_t count) {
  ScratchLimit::count(count * 4 * sizeof(std::uint64_t));  // both containers grow by doubling
  boost::unordered_flat_set<std::uint64_t> drawn;
  std::vector<std::uint64_t> numbers;
  for (std::uint64_t last = size - count; last < size; ++last) {
    const std::uint64_t number = prng.below(last + 1);
    numbers.push_back(drawn.insert(number).second ? number : last);
    if (numbers.back() == last) drawn.insert(last);
  }
  std::ranges::sort(numbers);
  return numbers;
}

// The arguments [count [WITHVALUES]] of HRANDFIELD, or [count [WITHSCORES]] of ZRANDMEMBER.
struct RandomOptions {
  std::optional<std::int64_t> count;
  bool with_values = false;
};
// `with_values` is the word in lower case. `args` is the whole command.
std::expected<RandomOptions, Reply> parse_random_options(Args args, std::string_view with_values);

// Picks elements for HRANDFIELD, SRANDMEMBER or ZRANDMEMBER with a count: different ones, or if
// the count is negative, the same ones perhaps several times. Calls add(index) for each until it
// returns false.
template <class Add>
void pick_random(std::uint64_t seed, std::uint64_t size, std::int64_t count, const Add& add) {
  if (size == 0) return;
  Prng prng(seed);
  if (count < 0) {
    while (count++ < 0 && add(prng.below(size))) {
    }
  } else if (static_cast<std::uint64_t>(count) >= size) {
    for (std::uint64_t index = 0; index < size && add(index); ++index) {
    }
  } else {
    for (const auto index : draw_different(prng, size, static_cast<std::uint64_t>(count))) {
      if (!add(index)) return;
    }
  }
}

}  // namespace holdfast::kv
