#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <thread>

#include "base/time.hpp"

namespace holdfast::server {

// The program is linked with jemalloc. But builds with a sanitizer are not, and LD_PRELOAD can put
// another allocator in its place.
enum class Allocator : std::uint8_t { kJemalloc, kSanitizer, kOther };
Allocator find_allocator();
// The name of the allocator for INFO, which is "libc" for all but jemalloc.
std::string_view allocator_name(Allocator allocator);

// From now on, a thread of jemalloc gives pages back to the system when they have been free for a
// second. Without that thread, an idle process would keep them.
void return_free_memory_in_background();
// Gives all free pages back to the system now.
void return_free_memory();

// Calls `move` while the thread allocates without its cache, which would hand out the blocks that
// were just freed. The argument of `move` tells whether a block lies in a sparsely used slab.
void move_blocks(const std::function<void(const std::function<bool(const void*)>&)>& move);

// The bytes that jemalloc has given out, those of the pages that contain them, and those of all its
// resident pages. They are as old as the last sum of a MemoryMeter.
struct JemallocBytes {
  std::size_t allocated;
  std::size_t active;
  std::size_t resident;
};
JemallocBytes jemalloc_totals();

// Tells how much memory the process uses. The time for that does not depend on the size or the
// shape of the heap. Only one thread at a time may call an object.
class MemoryMeter {
 public:
  // Returns the bytes that are allocated and not freed. With Allocator::kOther, which can't be
  // asked, returns the resident memory instead.
  //
  // With jemalloc, the result includes all that the calling thread has done. The work of other
  // threads may be missing for 20 ms. Most calls take only nanoseconds.
  std::size_t used_bytes(Instant now);
  Allocator allocator() const { return allocator_; }

 private:
  std::size_t jemalloc_bytes(Instant now);

  Allocator allocator_ = find_allocator();
  // The last sum over all threads, and the thread that has asked for it.
  std::int64_t sum_bytes_ = 0;
  Instant summed_at_;
  std::thread::id thread_;
  // These point to jemalloc's counters of that thread. The balance is their difference at the time
  // of the sum.
  const std::uint64_t* thread_allocated_ = nullptr;
  const std::uint64_t* thread_freed_ = nullptr;
  std::uint64_t thread_balance_ = 0;
};

}  // namespace holdfast::server
