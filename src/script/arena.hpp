#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "script/limits.hpp"

struct lua_State;

namespace holdfast::script {

struct Run;

// The memory of the Lua interpreter. A script can see the addresses of its tables and functions: in
// tostring(), and in the order of pairs(). So the arena has the same address in every process, and
// the allocator's own data lie in it too. A copy of its used bytes, an Image, is a complete
// interpreter: each run starts from the same image, and so allocates the same addresses.
//
// The address space of a process has room for one arena. Interpreter locks it.
class Arena {
 public:
  using Image = std::string;
  static constexpr std::size_t kBytes = kMemoryBytesMax + (16 << 20);  // of address space

  // Returns the arena of this process. Its memory is reserved at the first call.
  static Arena& get();

  void clear();
  void restore(const Image& image);
  Image save() const;
  // Returns the memory of a large run to the operating system.
  void return_memory();

  void set_limits(const Limits& limits);
  // Counts steps of work. Throws LimitReached.
  void charge(std::int64_t steps) {
    steps_left_ -= steps;
    if (steps_left_ < 0) throw LimitReached::kSteps;
  }
  void charge_inner_work(std::size_t steps);  // see Limits::counts_inner_work
  std::int64_t steps_used() const { return steps_max_ - steps_left_; }

  // Blocks are aligned to 16 bytes. Throws LimitReached, and never returns null.
  void* allocate(std::size_t bytes);
  // REQUIRES: `bytes` is the size with which `block` was allocated.
  void release(void* block, std::size_t bytes);
  void* resize(void* block, std::size_t old_bytes, std::size_t new_bytes);

  lua_State* lua;  // lies in the arena as well
  Run* run;        // the current run; null while an image is made

 private:
  struct FreeBlock {
    FreeBlock* next;
  };
  static constexpr std::size_t kClasses = 32 + 4 * 20;

  char* begin() { return reinterpret_cast<char*>(this); }
  const char* begin() const { return reinterpret_cast<const char*>(this); }

  char* top_;  // the memory from here on was never allocated
  char* end_;
  std::int64_t steps_max_;
  std::int64_t steps_left_;
  std::array<FreeBlock*, kClasses> free_;  // released blocks by their size class
};

}  // namespace holdfast::script
