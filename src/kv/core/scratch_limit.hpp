#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "kv/core/memory_budget.hpp"
#include "kv/core/reply.hpp"
#include "kv/core/rules.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {

// Limits the memory that a command such as SORT or ZUNIONSTORE takes while it builds its result.
// That can be many times the memory of its sources, which store short elements compactly. The bytes
// are counted and not measured, so all replicas refuse the same commands.
class ScratchLimit {
 public:
  static constexpr std::uint64_t kUnlimited = UINT64_MAX;
  // The count for an element in a temporary vector, table or reply, besides its text.
  static constexpr std::uint64_t kElementBytes = 128;
  // The count for an element of a new collection, besides its text.
  static constexpr std::uint64_t kStoredElementBytes = 16;

  // A command may use the memory that the data leaves free, and twice the limit for a request. With
  // data tiering, values in use fill that free memory.
  static std::uint64_t bytes_for(const MemoryBudget& budget, std::uint64_t footprint,
                                 bool is_tiered, std::uint32_t rules) {
    if (budget.request_bytes_max == 0 || !has(rules, feature::kScratchMemory)) return kUnlimited;
    const std::uint64_t full = is_tiered ? 0 : std::min(budget.maxmemory, budget.footprint_max);
    return 2 * budget.request_bytes_max + full - std::min(full, footprint);
  }

  // Returns the reply of `command`, or an error if it counts more than `bytes_max`.
  template <class Run>
  static Reply run(std::uint64_t bytes_max, const Run& command) {
    try {
      const ScratchLimit limit(bytes_max);
      return command();
    } catch (const Reached&) {
      return Reply::error(resp::ErrorCode::kTooMuchMemory, {std::to_string(bytes_max)});
    }
  }

  // Counts memory that the current command is about to take. At the limit, an exception leaves the
  // command. REQUIRES: the command has changed nothing yet, and its row has an estimate of work.
  static void count(std::uint64_t bytes) {
    if (bytes > bytes_left_) throw Reached();
    if (bytes_left_ != kUnlimited) bytes_left_ -= bytes;
  }

  ScratchLimit(const ScratchLimit&) = delete;
  ScratchLimit& operator=(const ScratchLimit&) = delete;

 private:
  struct Reached {};

  explicit ScratchLimit(std::uint64_t bytes_max) : outer_(std::exchange(bytes_left_, bytes_max)) {}
  ~ScratchLimit() { bytes_left_ = outer_; }

  static inline thread_local constinit std::uint64_t bytes_left_ = kUnlimited;
  std::uint64_t outer_;
};

}  // namespace holdfast::kv
