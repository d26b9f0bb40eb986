#pragma once

#include <cstdint>

#include "kv/core/number_floor.hpp"

// A cluster's id encodes whether the cluster was restored from a backup. If it was, the leader must
// propose kv::Renumber, which raises counters such as revisions above those of the lost cluster.
// The flag is in the id because every later leader knows the id, even if another release of
// Holdfast made or restored the backup.
//
// The id of a restored cluster ends with 24 zero bits, or with 25 for Floor::kShort. Any other new
// cluster gets an odd id. Ids from the first release are checksums, and may be even or odd.

namespace holdfast::replica {

inline constexpr std::uint64_t kRestoredIdFactor = std::uint64_t{1} << 24;

// A restored cluster's counters, such as revisions, start above a floor (kv/core/number_floor.hpp).
// The floor kShort normally fits into the 14 digits that Lua prints. The floor kLong is below 2^53.
enum class Floor : std::uint8_t { kNone, kLong, kShort };

constexpr std::uint64_t new_cluster_id(std::uint64_t random, Floor floor) {
  if (floor == Floor::kNone) return random | 1;
  return (random | 1) * (floor == Floor::kLong ? kRestoredIdFactor : kv::kShortNumbersIdFactor);
}

constexpr bool is_restored_cluster(std::uint64_t id) {
  return id != 0 && id % kRestoredIdFactor == 0;
}

}  // namespace holdfast::replica
