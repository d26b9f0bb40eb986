#pragma once

#include <span>

#include "kv/commands/estimates.hpp"
#include "kv/commands/execution.hpp"
#include "kv/core/cell_needs.hpp"
#include "kv/core/option_reader.hpp"

// For the files that have commands. Each ends with its rows; see CONTRIBUTING.md.

namespace holdfast::kv {

// The rows of one file, in any order. kv/request/command_table.cpp collects them, and adds the
// flags that follow from other columns: kWrite, kReadonly, kBlocking and kMovableKeys.
struct Rows {
  const Group& group;
  Feature feature;
  std::span<const Command> rows;
};

inline constexpr Flags kFast = flag::kFast;
inline constexpr Flags kGrows = flag::kDenyOom;
inline constexpr Flags kFrees = flag::kFreesSpace;
inline constexpr Flags kNoValues = flag::kIgnoresValues;
inline constexpr Flags kOnlySize = flag::kNeedsOnlySize;
inline constexpr Flags kNoScript = flag::kNoScript;

constexpr Keys one_key(Use use) {
  return {1, 1, 1, use};
}
constexpr Keys second_key(Use use) {
  return {2, 2, 1, use};
}
constexpr Keys two_keys(Use first, Use second) {
  return {1, 2, 1, first, second};
}
constexpr Keys all_keys(Use use) {
  return {1, -1, 1, use};
}
// The keys after their number, which is the argument `count_at`.
constexpr Keys counted_keys(Use use, int count_at) {
  return {.use = use, .count_at = count_at};
}
inline constexpr Keys kSourceAndStored{.first = 1,
                                       .last = 1,
                                       .step = 1,
                                       .use = Use::kRead,
                                       .later_use = Use::kOverwrite,
                                       .may_store = true};

// [ASYNC | SYNC]. The options of commands that remove everything; they have no effect.
bool are_flush_options(Args words);

// Other commands are made of these. They ignore their first word.
Reply do_lmove(Execution& execution, Args args);
Reply do_lmpop(Execution& execution, Args args);
Reply do_rpoplpush(Execution& execution, Args args);
Reply do_zadd(Execution& execution, Args args);
Reply do_zmpop(Execution& execution, Args args);

}  // namespace holdfast::kv
