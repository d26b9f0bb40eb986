#include "kv/core/number_floor.hpp"

#include <algorithm>

namespace holdfast::kv {

namespace {

constexpr std::uint64_t kLongFloorPerMs = 4096;
constexpr std::uint64_t kShortFloorPerMs = 200;
constexpr std::uint64_t kFloorMin = std::uint64_t{1} << 40;
constexpr std::uint64_t kFloorMax = (std::uint64_t{1} << 53) - (std::uint64_t{1} << 47);
constexpr std::uint64_t kFloorZeroMs = 1'704'067'200'000;

std::uint64_t floor_growth(std::uint64_t from_ms, std::uint64_t to_ms, std::uint64_t per_ms) {
  return std::min(std::max(to_ms, from_ms) - from_ms, kFloorMax / per_ms) * per_ms;
}

std::uint64_t short_floor_at(std::uint64_t cluster_ms) {
  return std::max(kFloorMin, floor_growth(kFloorZeroMs, cluster_ms, kShortFloorPerMs));
}

}  // namespace

std::uint64_t floor_at(std::uint64_t cluster_ms) {
  return std::max(kFloorMin, floor_growth(kFloorZeroMs, cluster_ms, kLongFloorPerMs));
}

bool is_above_short_floor(KnownNumber known) {
  return known.highest > short_floor_at(known.cluster_ms);
}

std::uint64_t floor_after(KnownNumber known, std::uint64_t cluster_ms) {
  const std::uint64_t floor =
      is_above_short_floor(known)
          ? known.highest + floor_growth(known.cluster_ms, cluster_ms, kLongFloorPerMs)
          : short_floor_at(cluster_ms);
  return std::max(known.highest, floor < kShortFloorEnd ? floor : floor_at(cluster_ms));
}

std::uint64_t session_floor_after(KnownNumber known, std::uint64_t index,
                                  std::uint64_t cluster_ms) {
  constexpr std::uint64_t kIdsPerEntry = 1024;  // a session id is at least its log index times this
  constexpr std::uint64_t kEntriesPerMs = 16;
  const std::uint64_t by_index = index * kIdsPerEntry + floor_growth(known.cluster_ms, cluster_ms,
                                                                     kEntriesPerMs * kIdsPerEntry);
  return std::max(floor_after(known, cluster_ms), std::min(by_index, floor_at(cluster_ms)));
}

}  // namespace holdfast::kv
