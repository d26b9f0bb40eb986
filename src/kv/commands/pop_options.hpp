#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>

#include "kv/core/batch.hpp"
#include "kv/core/pops.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::kv {

// The words for the two ends, in lower case.
struct EndWords {
  std::string_view first;
  std::string_view last;
};
inline constexpr EndWords kListEnds{"left", "right"};
inline constexpr EndWords kSortedSetEnds{"min", "max"};

// Returns nullopt if the word is none of the two.
std::optional<End> parse_end(std::string_view word, const EndWords& ends);

// The arguments of LMPOP, ZMPOP, BLMPOP and BZMPOP.
struct PopOptions {
  Args keys;
  End end;
  std::uint64_t count = 1;
};
// Parses `numkeys key [key ...] <first | last> [COUNT count]`.
std::expected<PopOptions, Reply> parse_pop_options(Args words, const EndWords& ends);

}  // namespace holdfast::kv
