#pragma once

#include <cstddef>
#include <cstdint>

namespace holdfast::script {

// The limits for one run of a script. Steps and memory are counted and not measured, so a script
// that reaches a limit stops at the same instruction on every replica. All replicas must use the
// same limits.
struct Limits {
  // Instructions of Lua's virtual machine. Library functions whose work grows with their arguments
  // count as more. A processor executes 50 to 500 million steps in a second.
  std::int64_t steps_max = 200'000'000;
  // Bytes that the interpreter allocates, including those that it frees and can't use again.
  std::size_t memory_bytes_max = 256 << 20;  // at most kMemoryBytesMax
  // Whether work inside Lua's own code counts, for example to compare two long strings. With older
  // rules for log entries, it did not.
  bool counts_inner_work = true;
};
inline constexpr std::size_t kMemoryBytesMax = 512 << 20;

// Thrown by the interpreter when a script reaches a limit. Scripts can't catch it.
enum class LimitReached : std::uint8_t { kSteps, kMemory };

}  // namespace holdfast::script
