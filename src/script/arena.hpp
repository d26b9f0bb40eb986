#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "script/limits.hpp"

struct lua_State;

namespace holdfast::script {

struct Run;

// The memory of the Lua interpreter. A script can see the addresses of its tables and functions: in
// tostring(), and in the order of pairs(). So the arena has the same address in every process. A
// copy of its used bytes and of its free lists, an Image, is a complete interpreter: each run
// starts from the same image, and so allocates the same addresses.
//
// The address space of a process has room for one arena. Interpreter locks it.
class Arena {
  struct FreeBlock {
    FreeBlock* next;
  };
  using FreeLists = std::array<FreeBlock*, 32 + 4 * 23>;  // released blocks by their size class

 public:
  // The garbage collector has to visit these.
  struct ObjectCounts {
    std::size_t blocks = 0;
    std::size_t slot_bytes =
        0;  // of the blocks that may be arrays of values, to judge by their size
  };
  struct Image {
    std::string bytes;
    FreeLists free = {};
    ObjectCounts census;
    lua_State* lua = nullptr;
  };
  // An image that is mostly made of parts of another one, in which most blocks were freed. Only the
  // blocks in use are restored, and the others are not used again.
  struct Excerpt {
    std::vector<std::pair<std::uint32_t, std::uint32_t>> ranges;  // their offsets and sizes
    std::vector<std::pair<std::uint32_t, std::uint64_t>> words;   // that differ, by their offsets
    std::size_t bytes = 0;                                        // in use
    std::size_t top = 0;
    ObjectCounts census;
  };
  static constexpr std::size_t kBytes = kMemoryBytesMax + (16 << 20);  // of address space at most

  // Returns the arena of this process.
  static Arena& get();

  void clear();
  // Charges the copy, so set_limits() must be called first.
  void restore(const Image& image);
  void restore(const Image& base, const Excerpt& excerpt);
  Image save() const;
  Excerpt save_excerpt(const Image& base) const;  // REQUIRES: the arena began as `base`
  // Returns the memory of a large run to the operating system.
  void return_memory();

  void set_limits(const Limits& limits);
  // Counts steps of work. Throws LimitReached.
  void charge(std::int64_t steps) {
    steps_left_ -= steps;
    if (steps_left_ < 0) throw LimitReached::kSteps;
  }
  // Each of these counts only under some rules.
  void charge_older(std::int64_t steps) {
    if (!has_real_cost(rules)) charge(steps);
  }
  void charge_inner_work(std::size_t steps) {
    if (rules == Rules::kInnerWork && run != nullptr) charge(static_cast<std::int64_t>(steps));
  }
  void charge_real(std::int64_t steps) {
    if (has_real_cost(rules)) charge(steps);
  }
  void charge_search(std::int64_t steps) {
    if (counts_searches(rules)) charge(steps);
  }
  void charge_hidden_search(std::int64_t steps) {
    if (counts_hidden_searches(rules)) charge(steps);
  }
  std::int64_t steps_used() const { return steps_max_ - steps_left_; }
  std::int64_t steps_left() const { return steps_left_; }

  // Blocks are aligned to 16 bytes. Throws LimitReached, and never returns null. Throws
  // std::bad_alloc if the operating system refuses memory that the limits allow.
  void* allocate(std::size_t bytes);
  // REQUIRES: `bytes` is the size with which `block` was allocated.
  void release(void* block, std::size_t bytes);
  void* resize(void* block, std::size_t old_bytes, std::size_t new_bytes);

  const ObjectCounts& census() const { return census_; }

  lua_State* lua = nullptr;  // lies in the arena
  Run* run = nullptr;        // the current run; null while an image is made
  Rules rules = Rules::kInstructions;

 private:
  void map_up_to(std::size_t bytes);

  // These are offsets from the arena's address.
  std::size_t top_ = 0;  // the memory from here on was never allocated
  std::size_t mapped_ = 0;
  std::size_t end_ = 0;  // of what the limits allow

  std::int64_t steps_max_ = 0;
  std::int64_t steps_left_ = 0;
  FreeLists free_ = {};
  ObjectCounts census_;
};

inline Arena& Arena::get() {
  static constinit Arena arena;
  return arena;
}

}  // namespace holdfast::script
