#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "kv/acl/categories.hpp"
#include "kv/commands/handlers.hpp"

// For the files that have rows of the command table.

namespace holdfast::kv {

// The rows of each file, in any order. command_table.cpp makes one table of them. Each file defines
// its span with `constinit`, so that the table never meets one that is not initialized yet.
extern const std::span<const Command> kListCommands;
extern const std::span<const Command> kHashCommands;
extern const std::span<const Command> kSetCommands;
extern const std::span<const Command> kSortedSetCommands;
extern const std::span<const Command> kStreamCommands;
extern const std::span<const Command> kGeoCommands;
extern const std::span<const Command> kHyperLogLogCommands;
extern const std::span<const Command> kSortCommands;
extern const std::span<const Command> kWaitingCommands;

inline constexpr Flags kNone = 0;
inline constexpr Flags kFast = flag::kFast;
inline constexpr Flags kGrows = flag::kDenyOom;
inline constexpr Flags kMovable = flag::kMovableKeys;
inline constexpr Flags kFrees = flag::kFreesSpace;
inline constexpr Flags kBlocks = flag::kBlocking;
inline constexpr Flags kNoScript = flag::kNoScript;
inline constexpr Flags kRunsScript = flag::kNoScript | flag::kRunsScript;

inline constexpr Keys kNoKeys;
inline constexpr Keys kSourceAndDestination{1, 2, 1, "RW access delete|RW insert"};
constexpr Keys one_key(std::string_view use) {
  return {1, 1, 1, use};
}
// Another key, in which the result is stored, may follow the word STORE or STOREDIST.
inline constexpr Keys kSourceAndStored{
    .first = 1, .last = 1, .step = 1, .use = "RO access|OW update", .may_store = true};
constexpr Keys second_key(std::string_view use) {
  return {2, 2, 1, use};
}
constexpr Keys all_keys(std::string_view use) {
  return {1, -1, 1, use};
}
// The keys after their number, which is the argument `count_at`.
constexpr Keys counted_keys(std::string_view use, int count_at = 2) {
  return {0, 0, 0, use, count_at};
}

constexpr Command reads(std::string_view name, int arity, Flags flags, Keys keys, auto handler,
                        std::string_view group, std::string_view since, std::string_view syntax,
                        std::string_view summary, Work work = Work::kNothing,
                        std::uint32_t rules = 1) {
  flags |= flag::kReadonly | (work == Work::kNothing ? kNone : flag::kMayTakeLong);
  return {{name, arity, flags, keys, group, since, syntax, summary}, handler, true, work, rules};
}

constexpr Command writes(std::string_view name, int arity, Flags flags, Keys keys, auto handler,
                         std::string_view group, std::string_view since, std::string_view syntax,
                         std::string_view summary, Work work = Work::kNothing, bool once = true,
                         std::uint32_t rules = 1) {
  flags |= flag::kWrite | (work == Work::kNothing ? kNone : flag::kMayTakeLong);
  return {{name, arity, flags, keys, group, since, syntax, summary}, handler, once, work, rules};
}

// The same rows, which need the rules with types:
//   constexpr std::array kRows = with_types(std::array{reads("llen", …), …});
//   constinit const std::span<const Command> kListCommands = kRows;
template <std::size_t kCount>
constexpr std::array<Command, kCount> with_types(std::array<Command, kCount> rows) {
  for (Command& row : rows) row.rules = kRulesWithTypes;
  return rows;
}

}  // namespace holdfast::kv
