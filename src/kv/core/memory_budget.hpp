#pragma once

#include <algorithm>
#include <cstdint>

// How `maxmemory` holds for log entries. The heaps of the replicas differ, so they can't decide
// what an entry does. Instead, the state has a footprint: an estimate of its memory that is equal
// on all replicas. The node that got a write tells in its batch at which footprint its own memory
// will be full. That is an absolute number, so it also covers the node's earlier writes that are
// not applied yet.

namespace holdfast::kv {

// No node fits into less memory than this. Operators and the tests of applications set such a
// `maxmemory` to get OOM errors on purpose. So commands are then refused by their flags, as in
// Redis, whether or not they would make the data larger.
inline constexpr std::uint64_t kRealMaxmemoryMin = 1 << 20;

struct MemoryBudget {
  std::uint64_t maxmemory = 0;  // the setting of the source node; zero: there is no limit
  std::uint64_t footprint_max = 0;
  // Follows from the source node's memory-limit, and is zero without one. It limits each of these
  // for one request: the memory of Lua, the replies, the messages, and how far the data together
  // with the old values for an undo may exceed footprint_max.
  std::uint64_t request_bytes_max = 0;

  // The budget of a node that uses `used_bytes` of memory while its state has this footprint.
  static MemoryBudget of(std::uint64_t maxmemory, std::uint64_t used_bytes,
                         std::uint64_t footprint) {
    if (maxmemory == 0) return {};
    std::uint64_t room = 0;
    if (__builtin_add_overflow(footprint, maxmemory, &room)) room = UINT64_MAX;
    return {.maxmemory = maxmemory, .footprint_max = room > used_bytes ? room - used_bytes : 0};
  }
  bool is_set() const { return maxmemory != 0; }
  // Returns `bytes`, or request_bytes_max if that is lower.
  std::uint64_t limited(std::uint64_t bytes) const {
    return request_bytes_max == 0 ? bytes : std::min(bytes, request_bytes_max);
  }
};

}  // namespace holdfast::kv
