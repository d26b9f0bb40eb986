#pragma once

#include <cstdint>

// After a restore, revisions and other counters continue above a floor, which exceeds every number
// that the lost cluster handed out. A backup does not tell how far its cluster counted afterwards,
// or which other backups were restored since. So the floor is derived from the current time, not
// from the backup's age: otherwise restoring a newer backup would start below an earlier restore of
// an older one.

namespace holdfast::kv {

// Lua and cjson print only 14 digits. A floor below this value is called short: it lets the
// counters grow for a while before they reach 10^14.
inline constexpr std::uint64_t kShortFloorEnd = 95'000'000'000'000;

// A restored cluster that uses short floors is marked by an id that is a multiple of this factor.
inline constexpr std::uint64_t kShortNumbersIdFactor = std::uint64_t{1} << 25;

// Returns the long floor, which exceeds every number that any cluster has handed out by
// `cluster_ms`. It grows faster than a database can change, from January 2024 until 2092. It stays
// below 2^53, the limit of exact integers in Lua and JavaScript.
std::uint64_t floor_at(std::uint64_t cluster_ms);

// The highest number that a cluster is known to have given out, and when.
struct KnownNumber {
  std::uint64_t highest = 0;
  std::uint64_t cluster_ms = 0;
};

// Whether the cluster's numbers have outgrown the short floor, which rises by 200,000 per second.
bool is_above_short_floor(KnownNumber known);
// Returns the short floor. If `known` had outgrown it, extrapolates from `known` at the highest
// possible write rate instead. Falls back to the long floor if the result would reach
// kShortFloorEnd, as it will from 2039 on.
std::uint64_t floor_after(KnownNumber known, std::uint64_t cluster_ms);
// Like floor_after(), for session ids, which also grow with the log index.
std::uint64_t session_floor_after(KnownNumber known, std::uint64_t index, std::uint64_t cluster_ms);

}  // namespace holdfast::kv
