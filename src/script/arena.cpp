#include "script/arena.hpp"

#include <sys/mman.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <new>
#include <type_traits>

#include "base/check.hpp"
#include "script/run.hpp"

namespace holdfast::script {

namespace {

// Linux places nothing here by itself: the program and its heap lie above, on all 64-bit machines.
// AddressSanitizer and ThreadSanitizer leave this address free too.
constexpr std::uintptr_t kAddress = 0x5500'1000'0000;
// After a run, memory beyond this size is returned to the operating system.
constexpr std::size_t kKeptBytes = 16 << 20;

// Blocks are allocated in classes of size: multiples of 16 bytes up to 512 bytes, and then four
// classes for each power of two.
struct SizeClass {
  std::size_t index;
  std::size_t bytes;
};

SizeClass size_class(std::size_t bytes) {
  if (bytes <= 512) {
    const std::size_t units = bytes == 0 ? 1 : (bytes + 15) / 16;
    return {units - 1, units * 16};
  }
  const auto shift = static_cast<std::size_t>(std::bit_width(bytes - 1)) - 3;
  const std::size_t quarters = ((bytes - 1) >> shift) + 1;  // 5 to 8
  return {32 + (shift - 7) * 4 + (quarters - 5), quarters << shift};
}

}  // namespace

static_assert(std::is_trivially_copyable_v<Arena>);

Arena& Arena::get() {
  static Arena& arena = [] -> Arena& {
    void* const wanted = reinterpret_cast<void*>(kAddress);
    void* const memory =
        mmap(wanted, kBytes, PROT_READ | PROT_WRITE,
             MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED_NOREPLACE, -1, 0);
    CHECK_MSG(memory == wanted, "the address of the scripts' memory is not free");
    return *new (memory) Arena;
  }();
  return arena;
}

void Arena::clear() {
  lua = nullptr;
  run = nullptr;
  top_ = begin() + (sizeof(Arena) + 15) / 16 * 16;
  free_.fill(nullptr);
  set_limits({});
}

void Arena::return_memory() {
  const auto used = static_cast<std::size_t>(top_ - begin());
  if (used > kKeptBytes) madvise(begin() + kKeptBytes, used - kKeptBytes, MADV_DONTNEED);
}

void Arena::restore(const Image& image) {
  std::memcpy(static_cast<void*>(this), image.data(), image.size());
}

Arena::Image Arena::save() const {
  return Image(begin(), static_cast<const char*>(top_));
}

void Arena::set_limits(const Limits& limits) {
  CHECK(limits.memory_bytes_max <= kBytes);
  steps_max_ = steps_left_ = limits.steps_max;
  end_ = begin() + limits.memory_bytes_max;
}

void Arena::charge_inner_work(std::size_t steps) {
  if (steps > 0 && run != nullptr && run->counts_inner_work)
    charge(static_cast<std::int64_t>(steps));
}

void* Arena::allocate(std::size_t bytes) {
  if (bytes > kMemoryBytesMax) throw LimitReached::kMemory;
  const auto [index, size] = size_class(bytes);
  // Whoever allocates much will write to all of it, in a single instruction of the script.
  if (size > 512) charge(static_cast<std::int64_t>(size / 64));
  if (FreeBlock* const block = free_[index]) {
    free_[index] = block->next;
    return block;
  }
  if (size > static_cast<std::size_t>(end_ - top_)) throw LimitReached::kMemory;
  char* const block = top_;
  top_ += size;
  return block;
}

void Arena::release(void* block, std::size_t bytes) {
  FreeBlock*& first = free_[size_class(bytes).index];
  first = new (block) FreeBlock{first};
}

void* Arena::resize(void* block, std::size_t old_bytes, std::size_t new_bytes) {
  if (size_class(old_bytes).index == size_class(new_bytes).index) return block;
  void* const moved = allocate(new_bytes);
  std::memcpy(moved, block, std::min(old_bytes, new_bytes));
  release(block, old_bytes);
  return moved;
}

}  // namespace holdfast::script
