#pragma once

#include <cstdint>

// After a restore, numbers go on above a floor, which is above all that the lost cluster gave out.
// A backup does not tell how far its cluster has come, or which other backups were restored since.
// So the floor follows from the time, and not from the backup's age: otherwise the restore of a
// newer backup would begin below the earlier restore of an older one.

namespace holdfast::kv {

// Lua and cjson print 14 digits. A short floor is below this, and so leaves room below 10^14.
inline constexpr std::uint64_t kShortFloorEnd = 95'000'000'000'000;

// The id of a restored cluster that takes short floors is a multiple of this.
inline constexpr std::uint64_t kShortNumbersIdFactor = std::uint64_t{1} << 25;

// The long floor is above all numbers of any cluster until this time. It grows faster than a
// database can change, from January 2024 until 2092. It stays below 2^53, up to which Lua and
// JavaScript count exactly.
std::uint64_t floor_at(std::uint64_t cluster_ms);

// The highest number that a cluster is known to have given out, and when.
struct KnownNumber {
  std::uint64_t highest = 0;
  std::uint64_t cluster_ms = 0;
};

// The short floor grows by 200,000 in a second. Returns whether the numbers have grown faster.
bool is_above_short_floor(KnownNumber known);
// Returns the short floor. If the known number was above it, the result leaves room for the fastest
// database instead. Returns the long floor if the result would not be short, as from 2039 on.
std::uint64_t floor_after(KnownNumber known, std::uint64_t cluster_ms);
// The same for the ids of sessions, which also grow with the index of the log.
std::uint64_t session_floor_after(KnownNumber known, std::uint64_t index, std::uint64_t cluster_ms);

}  // namespace holdfast::kv
