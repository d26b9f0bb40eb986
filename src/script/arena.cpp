#include "script/arena.hpp"

#include <sys/mman.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstring>
#include <new>

#include "base/check.hpp"
#include "script/costs.hpp"

namespace holdfast::script {

namespace {

// Linux places nothing here by itself: the program and its heap lie above, on all 64-bit machines.
// AddressSanitizer and ThreadSanitizer leave this address free too.
constexpr std::uintptr_t kAddress = 0x5500'1000'0000;
// After a run, memory beyond this size is returned to the operating system.
constexpr std::size_t kKeptBytes = 16 << 20;
// The memory is mapped as it grows, so small scripts work in a process with little address space.
constexpr std::size_t kMappedAtOnce = 2 << 20;  // a huge page
// The offset of the first block. Scripts see addresses, so it is a part of the rules.
constexpr std::size_t kFirstBlock = 944;
// Some libraries keep the length of a string in an int.
constexpr std::size_t kBlockBytesMax = 1536 << 20;
constexpr std::size_t kOlderBlockBytesMax = 512 << 20;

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

// The sizes of Lua's arrays of values are multiples of 16 bytes, and those of few strings are.
std::size_t slot_bytes(std::size_t bytes) {
  return bytes % 16 == 0 ? bytes : 0;
}

char* address_of(std::size_t offset) {
  return reinterpret_cast<char*>(kAddress + offset);
}

// Other replicas may have the memory, so this must not become the result of the script.
struct MemoryRefused : std::bad_alloc {
  const char* what() const noexcept override {
    return "the operating system refuses the memory that a script needs; raise the limits of the "
           "process (ulimit -v, ulimit -d). On arm64, the kernel must have 48-bit addresses";
  }
};

}  // namespace

std::int64_t steps_left() {
  return Arena::get().steps_left();
}

void charge_steps(std::int64_t steps) {
  Arena::get().charge(steps);
}

void Arena::map_up_to(std::size_t bytes) {
  if (bytes <= mapped_) return;
  const std::size_t more = (bytes - mapped_ + kMappedAtOnce - 1) / kMappedAtOnce * kMappedAtOnce;
  void* const wanted = address_of(mapped_);
  void* const memory =
      mmap(wanted, more, PROT_READ | PROT_WRITE,
           MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED_NOREPLACE, -1, 0);
  if (memory == MAP_FAILED && errno == ENOMEM) throw MemoryRefused();
  CHECK_MSG(memory == wanted, "the address of the scripts' memory is not free");
  // Large scripts run faster with huge pages. Small ones touch only a part of the first.
  if (mapped_ > 0) madvise(wanted, more, MADV_HUGEPAGE);
  mapped_ += more;
}

void Arena::clear() {
  lua = nullptr;
  run = nullptr;
  top_ = kFirstBlock;
  map_up_to(top_);
  free_.fill(nullptr);
  census_ = {};
  set_limits({});
}

void Arena::return_memory() {
  if (mapped_ <= kKeptBytes) return;
  if (munmap(address_of(kKeptBytes), mapped_ - kKeptBytes) == 0) mapped_ = kKeptBytes;
}

void Arena::restore(const Image& image) {
  top_ = image.bytes.size();
  map_up_to(top_);
  std::memcpy(address_of(0), image.bytes.data(), top_);
  free_ = image.free;
  census_ = image.census;
  lua = image.lua;
  // The limit strikes at the next charge, so that this function does not throw LimitReached.
  if (has_real_cost(rules)) {
    steps_left_ -= cost::kRun(top_) + cost::kFreshMemory(top_ - std::min(top_, kKeptBytes));
  }
}

void Arena::restore(const Image& base, const Excerpt& excerpt) {
  top_ = excerpt.top;
  map_up_to(top_);
  for (const auto& [offset, size] : excerpt.ranges) {
    std::memcpy(address_of(offset), base.bytes.data() + offset, size);
  }
  for (const auto& [offset, word] : excerpt.words) {
    std::memcpy(address_of(offset), &word, sizeof(word));
  }
  free_.fill(nullptr);
  census_ = excerpt.census;
  lua = base.lua;
  steps_left_ -= cost::kRun(excerpt.bytes);
}

Arena::Excerpt Arena::save_excerpt(const Image& base) const {
  constexpr std::size_t kGapCopiedMax = 128;  // to copy these bytes is faster than to skip them
  std::vector<std::pair<std::size_t, std::size_t>> gaps{{top_, 0}};
  for (std::size_t bytes = 1, index = 0; index < free_.size(); ++index) {
    const std::size_t size = size_class(bytes).bytes;
    for (const FreeBlock* block = free_[index]; block != nullptr; block = block->next) {
      gaps.emplace_back(reinterpret_cast<std::uintptr_t>(block) - kAddress, size);
    }
    bytes = size + 1;
  }
  std::ranges::sort(gaps);
  Excerpt excerpt{.ranges = {}, .words = {}, .top = top_, .census = census_};
  const std::size_t base_end = base.bytes.size();
  std::size_t begin = kFirstBlock, range_end = 0;
  for (const auto& [end, gap_bytes] : gaps) {
    excerpt.bytes += end - begin;
    for (std::size_t at = begin; at < end; at += sizeof(std::uint64_t)) {
      std::uint64_t word = 0;
      std::memcpy(&word, address_of(at), sizeof(word));
      if (at >= base_end || std::memcmp(&word, base.bytes.data() + at, sizeof(word)) != 0) {
        excerpt.words.emplace_back(at, word);
      }
    }
    if (begin < std::min(end, base_end)) {
      if (begin > range_end + kGapCopiedMax) excerpt.ranges.emplace_back(begin, 0);
      range_end = std::min(end, base_end);
      auto& [offset, size] = excerpt.ranges.back();
      size = static_cast<std::uint32_t>(range_end - offset);
    }
    begin = end + gap_bytes;
  }
  excerpt.words.shrink_to_fit();
  return excerpt;
}

Arena::Image Arena::save() const {
  return {.bytes = std::string(address_of(0), top_), .free = free_, .census = census_, .lua = lua};
}

void Arena::set_limits(const Limits& limits) {
  CHECK(limits.memory_bytes_max <= kBytes);
  steps_max_ = steps_left_ = limits.steps_max;
  end_ = limits.memory_bytes_max;
}

void* Arena::allocate(std::size_t bytes) {
  if (bytes > (has_real_cost(rules) ? kBlockBytesMax : kOlderBlockBytesMax)) {
    throw LimitReached::kMemory;
  }
  const auto [index, size] = size_class(bytes);
  // Whoever allocates much will write to all of it, in a single instruction of the script.
  if (size > 512) charge_older(static_cast<std::int64_t>(size / 64));
  const cost::Rate rate = {cost::kAllocation + cost::cache_miss(census_.blocks * 64) / 2,
                           1 + cost::cache_miss(top_) / 5};
  charge_real(rate(bytes));
  ++census_.blocks;
  census_.slot_bytes += slot_bytes(bytes);
  if (FreeBlock* const block = free_[index]) {
    free_[index] = block->next;
    return block;
  }
  if (top_ + size > end_) throw LimitReached::kMemory;
  if (top_ + size > kKeptBytes) charge_real(cost::kFreshMemory(size));
  map_up_to(top_ + size);
  top_ += size;
  return address_of(top_ - size);
}

void Arena::release(void* block, std::size_t bytes) {
  --census_.blocks;
  census_.slot_bytes -= slot_bytes(bytes);
  FreeBlock*& first = free_[size_class(bytes).index];
  first = new (block) FreeBlock{first};
}

void* Arena::resize(void* block, std::size_t old_bytes, std::size_t new_bytes) {
  if (size_class(old_bytes).index == size_class(new_bytes).index) {
    census_.slot_bytes += slot_bytes(new_bytes) - slot_bytes(old_bytes);
    return block;
  }
  void* const moved = allocate(new_bytes);
  charge_real(cost::kCopy(std::min(old_bytes, new_bytes)));
  std::memcpy(moved, block, std::min(old_bytes, new_bytes));
  release(block, old_bytes);
  return moved;
}

}  // namespace holdfast::script
