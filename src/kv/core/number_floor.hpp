#pragma once

#include <cstdint>

// After a restore, revisions and other counters must not repeat a number that clients have seen. So
// they continue above a floor, which exceeds every number that the lost cluster handed out.
//
// A backup does not tell how far its cluster counted afterwards, or which other backups were
// restored since. So the floor is a function of the current time. That way a later restore starts
// above an earlier one, whichever backups they use.

namespace holdfast::kv {

// Lua and cjson print only 14 digits, so counters should stay below 10^14. A floor below this
// constant leaves them some headroom, and is called a short floor.
inline constexpr std::uint64_t kShortFloorEnd = 95'000'000'000'000;

// If the id of a restored cluster is a multiple of this factor, the cluster uses a short floor (see
// kShortFloorEnd).
inline constexpr std::uint64_t kShortNumbersIdFactor = std::uint64_t{1} << 25;

// Returns the long floor: a number above all that any cluster can have handed out by `cluster_ms`.
// From January 2024 until 2092, it rises faster than a database can use up revisions. It always
// stays below 2^53, the limit of exact integers in Lua and JavaScript.
std::uint64_t floor_at(std::uint64_t cluster_ms);

// The highest number that a cluster is known to have given out, and when.
struct KnownNumber {
  std::uint64_t highest = 0;
  std::uint64_t cluster_ms = 0;
};

// Whether the cluster's numbers have outgrown the short floor, which rises by 200,000 per second.
bool is_above_short_floor(KnownNumber known);
// Returns the floor for a cluster that is restored at `cluster_ms`. Normally this is the short
// floor. If `known` was already above the short floor, the result is what the cluster could have
// reached since then at the highest possible write rate. A result of kShortFloorEnd or more is
// replaced by floor_at(), which will always happen from 2039 on.
std::uint64_t floor_after(KnownNumber known, std::uint64_t cluster_ms);
// Like floor_after(), for session ids, which also grow with the log index.
std::uint64_t session_floor_after(KnownNumber known, std::uint64_t index, std::uint64_t cluster_ms);

}  // namespace holdfast::kv
