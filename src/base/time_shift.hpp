#pragma once

#include <algorithm>
#include <cstdint>

namespace holdfast {

// Translates times in milliseconds from one clock to another; see docs/internals/cluster-time.md.
// Zero means "never" to all callers, so it stays zero, and no other time becomes zero. The latest
// time that a client can name, INT64_MAX, stays as it is too.
class TimeShift {
 public:
  constexpr TimeShift() = default;
  // The first clock shows `from_ms` when the second one shows `to_ms`.
  constexpr TimeShift(std::uint64_t from_ms, std::uint64_t to_ms)
      : added_ms_(static_cast<std::int64_t>(to_ms - from_ms)) {}

  constexpr std::uint64_t operator()(std::uint64_t ms) const {
    if (added_ms_ == 0 || ms == 0 || ms >= INT64_MAX) return ms;
    std::int64_t sum = 0;
    if (__builtin_add_overflow(static_cast<std::int64_t>(ms), added_ms_, &sum)) return INT64_MAX;
    return static_cast<std::uint64_t>(std::max<std::int64_t>(sum, 1));
  }
  constexpr TimeShift reversed() const { return {static_cast<std::uint64_t>(added_ms_), 0}; }
  // False if the two clocks show the same time.
  constexpr explicit operator bool() const { return added_ms_ != 0; }
  bool operator==(const TimeShift&) const = default;

 private:
  std::int64_t added_ms_ = 0;
};

}  // namespace holdfast
