#pragma once

#include <cstdint>

// How `maxmemory` holds for log entries. The heaps of the replicas differ, so they can't decide
// what an entry does. Instead, the state has a footprint: an estimate of its memory that is equal
// on all replicas. The node that got a write tells in its batch at which footprint its own memory
// will be full. That is an absolute number, so it also covers the node's earlier writes that are
// not applied yet.

namespace holdfast::kv {

struct MemoryBudget {
  std::uint64_t maxmemory = 0;  // the setting of the source node; zero: there is no limit
  std::uint64_t footprint_max = 0;

  // The budget of a node that uses `used_bytes` of memory while its state has this footprint.
  static MemoryBudget of(std::uint64_t maxmemory, std::uint64_t used_bytes,
                         std::uint64_t footprint) {
    if (maxmemory == 0) return {};
    std::uint64_t room = 0;
    if (__builtin_add_overflow(footprint, maxmemory, &room)) room = UINT64_MAX;
    return {.maxmemory = maxmemory, .footprint_max = room > used_bytes ? room - used_bytes : 0};
  }
  bool is_set() const { return maxmemory != 0; }
};

}  // namespace holdfast::kv
