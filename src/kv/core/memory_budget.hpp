#pragma once

#include <algorithm>
#include <cstdint>

// Enforces `maxmemory` for log entries. Heap usage differs between replicas, so it must not decide
// what an entry does. Decisions use the state's footprint: an estimate of its memory that is equal
// on all replicas.
//
// The node that receives a write computes the footprint at which its own memory will be full, and
// logs that limit with the write. It logs a total and not the free bytes, so the limit stays right
// even if earlier writes are still waiting to be applied.

namespace holdfast::kv {

// No node fits into a `maxmemory` below this, so operators and application tests set such a value
// only to provoke OOM errors. A command with flag::kDenyOom is then refused as in Redis, even if
// the command would not grow the data.
inline constexpr std::uint64_t kRealMaxmemoryMin = 1 << 20;

struct MemoryBudget {
  std::uint64_t maxmemory = 0;  // as set on the node that received the write; zero: no limit
  std::uint64_t footprint_max = 0;
  // The memory limit for one request, or zero for none. It is derived from the setting memory-limit
  // of the node that received the write.
  //
  // The request's Lua memory, its replies and its published messages may each be this large. During
  // the request, the data plus the undo copies may exceed footprint_max by this much.
  std::uint64_t request_bytes_max = 0;
  // With data tiering, the footprint leaves out the values that may be cold. The log does not carry
  // this field: each replica sets it from its state.
  bool is_tiered = false;

  // The budget of a node that uses `used_bytes` of memory while its state has this footprint.
  static MemoryBudget of(std::uint64_t maxmemory, std::uint64_t used_bytes,
                         std::uint64_t footprint) {
    if (maxmemory == 0) return {};
    std::uint64_t room = 0;
    if (__builtin_add_overflow(footprint, maxmemory, &room)) room = UINT64_MAX;
    return {.maxmemory = maxmemory, .footprint_max = room > used_bytes ? room - used_bytes : 0};
  }
  bool is_set() const { return maxmemory != 0; }
  std::uint64_t limited(std::uint64_t bytes) const {
    return request_bytes_max == 0 ? bytes : std::min(bytes, request_bytes_max);
  }
};

}  // namespace holdfast::kv
