#pragma once

#include <cstdint>

#include "kv/core/rules.hpp"

// After a restore, revisions and other counters must not repeat a number that clients have seen. So
// they continue above a floor, which exceeds every number that the lost cluster handed out.
//
// A backup does not tell how far its cluster counted afterwards, or which other backups were
// restored since. So the floor is a function of the current time. That way a later restore starts
// above an earlier one, whichever backups they use.

namespace holdfast::kv {

// A "short floor" is a floor below this constant. Lua and cjson print only 14 digits, so counters
// should stay below 10^14, and a short floor leaves them some headroom.
inline constexpr std::uint64_t kShortFloorEnd = 95'000'000'000'000;

// A restore encodes the kind of floor in the new cluster's id. If the id is a multiple of this
// factor, the cluster prefers the short floor (see floor_after()).
inline constexpr std::uint64_t kShortNumbersIdFactor = std::uint64_t{1} << 25;

// Returns the "long floor": a starting value for revisions and other counters, above any value that
// they can have reached in any cluster by `cluster_ms`. From January 2024 until 2092, this floor
// rises faster than a database's revision counter can. It always stays below 2^53, the limit of
// exact integers in Lua and JavaScript.
std::uint64_t floor_at(std::uint64_t cluster_ms);

// Whether a restore of a backup with these rules may have used the long floor without being asked.
constexpr bool may_have_got_long_floor(std::uint32_t rules) {
  return !has(rules, feature::kShortNumbers);
}

// The highest number that a cluster is known to have given out, and when.
struct KnownNumber {
  std::uint64_t highest = 0;
  std::uint64_t cluster_ms = 0;
};

// Whether `known.highest` was above the short floor at the time `known.cluster_ms`. The short floor
// rises by 200,000 per second.
bool is_above_short_floor(KnownNumber known);
// Returns the floor for a cluster that is restored at `cluster_ms`:
// - Normally, the short floor.
// - If is_above_short_floor(known): known.highest plus the maximum growth since known.cluster_ms.
// - If either result reaches kShortFloorEnd, the long floor. This always happens from 2039 on.
std::uint64_t floor_after(KnownNumber known, std::uint64_t cluster_ms);
// Like floor_after(), but for session ids. These are derived from log indexes, so the floor also
// allows for the growth of the log beyond `index`.
std::uint64_t session_floor_after(KnownNumber known, std::uint64_t index, std::uint64_t cluster_ms);

}  // namespace holdfast::kv
