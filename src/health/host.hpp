#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/histogram.hpp"
#include "base/time.hpp"
#include "health/busy.hpp"
#include "health/facts.hpp"

namespace holdfast::health {

// A histogram as Prometheus wants it. Its bounds double from 64 microseconds to 17 seconds.
struct Buckets {
  static constexpr std::size_t kCount = 19;
  static constexpr Duration bound(std::size_t bucket) { return Duration(64 << bucket); }

  template <std::size_t kPart>
  static Buckets of(const Histogram<kPart>& times, std::uint64_t sum_us) {
    Buckets buckets{.count = times.count(), .sum_us = sum_us};
    for (std::size_t i = 0; i < kCount; ++i) {
      const bool has_all = times.most() < bound(i);
      buckets.below[i] = has_all ? times.count() : times.count_below(bound(i));
    }
    return buckets;
  }

  std::array<std::uint64_t, kCount> below = {};
  std::uint64_t count = 0;
  std::uint64_t sum_us = 0;
};

struct CertificateEnd {
  std::string name;  // the common name
  std::int64_t unix_seconds = 0;
};

// Measurements that come from the node's machine rather than from its logic. Zero means unknown.
struct Host {
  DiskFacts disk = {};  // `is_full` is not filled in
  Buckets syncs = {};
  std::uint64_t resident_bytes = 0;
  std::uint64_t memory_bytes = 0;  // the machine's memory, or the cgroup's limit
  std::uint64_t processor_us = 0;
  std::uint64_t started_unix_seconds = 0;
  std::vector<CertificateEnd> certificates = {};  // the node's own certificate, then the CAs'
  LinkFailures link_failures = {};
  std::optional<Busy> busy = {};
  std::uint64_t machine_id = 0;    // equal for nodes that compete for the same memory
  std::uint64_t folder_bytes = 0;  // disk space used by the log, the snapshots and the cold files
  // They could use this much if no other program used the disk. It never falls while a node runs.
  std::uint64_t folder_bytes_max = 0;
};

}  // namespace holdfast::health
