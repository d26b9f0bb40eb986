#pragma once

#include <cstdint>

// The id of a cluster tells whether it began with a backup. So every leader knows whether it must
// propose kv::Renumber, whatever has happened since the cluster's first entry, and whichever
// version of Holdfast has made or restored the backup.
//
// The id of such a cluster ends with 24 zero bits. All other ids are odd, except for those of the
// first release, which are checksums.

namespace holdfast::replica {

inline constexpr std::uint64_t kRestoredIdFactor = std::uint64_t{1} << 24;

constexpr std::uint64_t new_cluster_id(std::uint64_t random, bool is_restored) {
  return (random | 1) * (is_restored ? kRestoredIdFactor : 1);
}

constexpr bool is_restored_cluster(std::uint64_t id) {
  return id != 0 && id % kRestoredIdFactor == 0;
}

}  // namespace holdfast::replica
