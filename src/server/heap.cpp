#include "server/heap.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <fstream>
#include <new>

#include <unistd.h>

#include "base/mapped_bytes.hpp"

extern "C" {

// The mallctl functions are null without jemalloc. The last function is null without a sanitizer.
[[gnu::weak]] int mallctl(const char* name, void* old_value, std::size_t* old_size, void* new_value,
                          std::size_t new_size);
[[gnu::weak]] int mallctlnametomib(const char* name, std::size_t* mib, std::size_t* mib_size);
[[gnu::weak]] int mallctlbymib(const std::size_t* mib, std::size_t mib_size, void* old_value,
                               std::size_t* old_size, void* new_value, std::size_t new_size);
// NOLINTNEXTLINE(bugprone-reserved-identifier): the sanitizers have chosen this name.
[[gnu::weak]] std::size_t __sanitizer_get_current_allocated_bytes();

// jemalloc reads these options before main() begins. The variable MALLOC_CONF overrides them.
// With a single arena, each thread can reuse memory that other threads have freed. For example, the
// snapshot thread can load a new state into the memory of the old state. A single arena also makes
// jemalloc's statistics cheap to compute.
const char* malloc_conf = "narenas:1,dirty_decay_ms:1000,muzzy_decay_ms:0";
}

namespace holdfast::server {

namespace {

// Returns zero if there is no jemalloc, or if it does not have this value.
template <class Value>
Value read_jemalloc(const char* name) {
  Value value{};
  std::size_t size = sizeof(value);
  if (mallctl != nullptr) mallctl(name, static_cast<void*>(&value), &size, nullptr, 0);
  return value;
}

template <class Value>
void write_jemalloc(const char* name, Value value) {
  if (mallctl != nullptr) mallctl(name, nullptr, nullptr, &value, sizeof(value));
}

// Returns the process's resident memory without file-backed pages, such as the program's code.
std::size_t anonymous_resident_bytes() {
  std::size_t pages = 0, resident = 0, of_files = 0;
  std::ifstream("/proc/self/statm") >> pages >> resident >> of_files;
  return (resident - of_files) * static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
}

}  // namespace

JemallocBytes jemalloc_totals() {
  return {.allocated = read_jemalloc<std::size_t>("stats.allocated"),
          .active = read_jemalloc<std::size_t>("stats.active"),
          .resident = read_jemalloc<std::size_t>("stats.resident")};
}

// Finds out which allocator serves operator new. jemalloc may be loaded but overridden by another
// allocator, so this makes a test allocation and checks whether jemalloc has counted it.
Allocator find_allocator() {
  if (__sanitizer_get_current_allocated_bytes != nullptr) return Allocator::kSanitizer;
  const auto before = read_jemalloc<std::uint64_t>("thread.allocated");
  void* volatile block = ::operator new(1);
  const bool is_counted = read_jemalloc<std::uint64_t>("thread.allocated") != before;
  ::operator delete(block);
  return is_counted ? Allocator::kJemalloc : Allocator::kOther;
}

void return_free_memory_in_background() {
  write_jemalloc("background_thread", true);
}

void disable_thread_cache() {
  write_jemalloc("thread.tcache.enabled", false);
}

void return_free_memory() {
  if (mallctl == nullptr) return;
  mallctl("thread.tcache.flush", nullptr, nullptr, nullptr, 0);
  mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // 4096 is MALLCTL_ARENAS_ALL
}

// jemalloc puts all new blocks of a size class into one slab: the oldest with free space. So
// reallocating the blocks of sparsely used slabs packs them together. The sparse slabs become
// empty, and can be released.
void move_blocks(const std::function<void(const std::function<bool(const void*)>&)>& move) {
  // The result of jemalloc's "experimental.utilization.query", which describes a block's slab.
  struct Slab {
    std::uintptr_t being_filled;  // the address of the slab that new allocations go to
    std::size_t free_blocks, blocks, bytes;
    std::size_t all_free_blocks, all_blocks;  // in all slabs for this size
  };
  std::array<std::size_t, 3> query{};
  std::size_t query_size = query.size();
  const bool can_ask =
      mallctlnametomib != nullptr &&
      mallctlnametomib("experimental.utilization.query", query.data(), &query_size) == 0;
  const auto is_sparse = [&](const void* block) {
    Slab slab{};
    std::size_t size = sizeof(slab);
    if (!can_ask || mallctlbymib(query.data(), query_size, &slab, &size, static_cast<void*>(&block),
                                 sizeof(block)) != 0) {
      return false;
    }
    const bool is_being_filled =
        reinterpret_cast<std::uintptr_t>(block) - slab.being_filled < slab.bytes;
    return !is_being_filled && slab.free_blocks > slab.blocks / 8 &&
           slab.all_free_blocks > std::max(slab.all_blocks / 16, slab.blocks);
  };
  write_jemalloc("thread.tcache.enabled", false);
  move(is_sparse);
  write_jemalloc("thread.tcache.enabled", true);
}

std::size_t MemoryMeter::used_bytes(Instant now) {
  switch (allocator_) {
    case Allocator::kJemalloc:
      return jemalloc_bytes(now) + mapped_bytes.load();
    case Allocator::kSanitizer:
      return __sanitizer_get_current_allocated_bytes() + mapped_bytes.load();
    case Allocator::kOther:
      break;
  }
  return anonymous_resident_bytes();
}

// Returns the bytes allocated by all threads. Asking jemalloc takes tens of microseconds, so the
// total is cached, and corrected by what this thread has allocated and freed since. A large
// correction is not trusted, because other threads may have freed some of that memory.
std::size_t MemoryMeter::jemalloc_bytes(Instant now) {
  constexpr Duration kSumAgeMax = std::chrono::milliseconds(20);
  constexpr std::int64_t kCorrectionMax = 1 << 20;
  const auto balance = [this] { return *thread_allocated_ - *thread_freed_; };
  if (thread_ == std::this_thread::get_id() && now - summed_at_ < kSumAgeMax) {
    const auto correction = static_cast<std::int64_t>(balance() - thread_balance_);
    if (std::abs(correction) < kCorrectionMax) {
      return static_cast<std::size_t>(std::max<std::int64_t>(sum_bytes_ + correction, 0));
    }
  }
  write_jemalloc<std::uint64_t>("epoch", 1);  // makes jemalloc update its statistics
  const auto sum = read_jemalloc<std::size_t>("stats.allocated");
  sum_bytes_ = static_cast<std::int64_t>(sum);
  summed_at_ = now;
  thread_ = std::this_thread::get_id();
  thread_allocated_ = read_jemalloc<const std::uint64_t*>("thread.allocatedp");
  thread_freed_ = read_jemalloc<const std::uint64_t*>("thread.deallocatedp");
  thread_balance_ = balance();
  return sum;
}

}  // namespace holdfast::server
