#pragma once

#include <algorithm>
#include <cstdint>

// Enforces `maxmemory` for log entries. Heap usage differs between replicas, so it must not decide
// what an entry does. Instead, the state has a footprint: an estimate of its memory that is equal
// on all replicas. The node that receives a write records in its batch the footprint at which its
// own memory will be full. This limit is absolute, so it also covers the node's earlier writes that
// are not applied yet.

namespace holdfast::kv {

// No node fits into less memory than this. A lower `maxmemory` is set only to provoke OOM errors,
// by operators or application tests. With such a setting, commands are refused by their flags, as
// in Redis, whether or not they would grow the data.
inline constexpr std::uint64_t kRealMaxmemoryMin = 1 << 20;

struct MemoryBudget {
  std::uint64_t maxmemory = 0;  // as set on the node that received the write; zero: no limit
  std::uint64_t footprint_max = 0;
  // Derived from the memory-limit of the node that received the write, and zero if it has none. It
  // separately limits a request's Lua memory, its replies, its published messages, and the amount
  // by which the data plus the old values kept for an undo may exceed footprint_max.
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
