#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <thread>

#include "base/time.hpp"

namespace holdfast::server {

// The allocator in use. It is normally jemalloc, but a sanitizer brings its own, and LD_PRELOAD can
// substitute another one.
enum class Allocator : std::uint8_t { kJemalloc, kSanitizer, kOther };
Allocator find_allocator();

// From now on, a thread of jemalloc gives pages back to the system when they have been free for a
// second. Without that thread, an idle process would keep them.
void return_free_memory_in_background();
// Gives all free pages back to the system now.
void return_free_memory();

// Keeps jemalloc from caching free blocks for the calling thread. They would count as used memory.
void disable_thread_cache();

// Calls `move`, which defragments the heap by reallocating blocks. `move` receives a predicate that
// says whether a block is in a sparsely used slab, and so worth moving. jemalloc's thread cache is
// disabled meanwhile, or else new allocations would reuse the blocks just freed.
void move_blocks(const std::function<void(const std::function<bool(const void*)>&)>& move);

// jemalloc's stats.allocated, stats.active (pages with allocations) and stats.resident, in bytes.
// The values date from the last time that a MemoryMeter refreshed jemalloc's statistics.
struct JemallocBytes {
  std::size_t allocated;
  std::size_t active;
  std::size_t resident;
};
JemallocBytes jemalloc_totals();

// Measures the process's memory use, in a time that does not depend on the heap's size or
// fragmentation. Not thread-safe.
class MemoryMeter {
 public:
  // Returns the bytes that are allocated and not freed. With Allocator::kOther, which can't be
  // asked, returns the resident memory instead.
  //
  // With jemalloc, the calling thread's allocations are always included, while those of other
  // threads may show up 20 ms late. Most calls take only nanoseconds.
  std::size_t used_bytes(Instant now);
  Allocator allocator() const { return allocator_; }

 private:
  std::size_t jemalloc_bytes(Instant now);

  Allocator allocator_ = find_allocator();
  // The cached total of all threads' allocations, when it was read, and by which thread.
  std::int64_t sum_bytes_ = 0;
  Instant summed_at_;
  std::thread::id thread_;
  // These point to jemalloc's counters of the bytes that `thread_` has allocated and freed.
  // `thread_balance_` is the difference between the two counters at the time `summed_at_`.
  const std::uint64_t* thread_allocated_ = nullptr;
  const std::uint64_t* thread_freed_ = nullptr;
  std::uint64_t thread_balance_ = 0;
};

}  // namespace holdfast::server
