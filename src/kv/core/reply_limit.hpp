#pragma once

#include <cstddef>
#include <utility>

#include "kv/core/memory_budget.hpp"

namespace holdfast::kv {

// The maximum reply size of commands such as MGET. Replies are built in memory, so without a limit,
// a command that names one large key a million times would exhaust the memory.
inline constexpr std::size_t kReplyBytesMax = 512 << 20;

// Lowers the maximum reply size on the current thread for the lifetime of this object. The limit is
// thread-local because most read handlers have no parameter through which it could be passed.
class ReplyLimit {
 public:
  // The limit is half the budget, because a reply is in memory twice: as items and encoded.
  explicit ReplyLimit(const MemoryBudget& budget)
      : outer_(std::exchange(current_, budget.limited(2 * kReplyBytesMax) / 2)) {}
  ~ReplyLimit() { current_ = outer_; }
  ReplyLimit(const ReplyLimit&) = delete;
  ReplyLimit& operator=(const ReplyLimit&) = delete;

  static std::size_t bytes() { return current_; }

 private:
  static inline thread_local constinit std::size_t current_ = kReplyBytesMax;
  std::size_t outer_;
};

}  // namespace holdfast::kv
