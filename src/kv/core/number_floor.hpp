#pragma once

#include <algorithm>
#include <cstdint>

namespace holdfast::kv {

// Returns a number above all that any cluster has given out until this time. A backup does not tell
// how far its cluster has come, or whether it was restored before, so only the time can tell. The
// result grows faster than a database can change, and stays below 2^53, up to which Lua and
// JavaScript count exactly. It grows from January 2024 until 2092.
inline std::uint64_t floor_at(std::uint64_t cluster_ms) {
  constexpr std::uint64_t kZeroMs = 1'704'067'200'000;
  constexpr std::uint64_t kPerMs = 4096;
  constexpr std::uint64_t kFloorMin = std::uint64_t{1} << 40;
  constexpr std::uint64_t kFloorMax = (std::uint64_t{1} << 53) - (std::uint64_t{1} << 47);
  const std::uint64_t ms = std::max(cluster_ms, kZeroMs) - kZeroMs;
  return std::clamp(ms, kFloorMin / kPerMs, kFloorMax / kPerMs) * kPerMs;
}

}  // namespace holdfast::kv
