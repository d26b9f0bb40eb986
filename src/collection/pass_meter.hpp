#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "collection/tree.hpp"

namespace holdfast::collection {

// A list or stream whose cells weigh more than this is *long*.
inline constexpr std::uint64_t kLongWeight = 1 << 20;

// Counts the work of reading the middle of long lists and streams from the disk, whether it is
// there or not. Real parts differ between replicas, so it divides a value into *nominal* parts with
// equal numbers of cells. The cells at both ends are free, and so are the last few parts that the
// request has used. Each other part costs a nanosecond for each byte.
class PassMeter {
 public:
  struct LimitReached {};

  // While such an object exists, the trees on this thread report to the meter. They throw
  // LimitReached when its work exceeds `work_max`. `value_id` tells their parts from those of the
  // values in other scopes.
  class Scope {
   public:
    Scope(PassMeter& meter, std::uint64_t work_max, std::uint64_t value_id = 0)
        : outer_(std::exchange(current_, &meter)) {
      meter.work_ = 0;
      meter.work_max_ = work_max;
      meter.value_id_ = value_id;
    }
    ~Scope() { current_ = outer_; }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    PassMeter* outer_;
  };

  static PassMeter* current() { return current_; }  // may be null
  std::uint64_t work() const { return work_; }      // of the last Scope

  // In both functions, `count` and `weight` are those of the whole value. A pass through as many
  // cells as the first one returns is sure to reach the limit.
  std::uint64_t cells_beyond_limit(std::uint64_t count, std::uint64_t weight) const;
  void pass(CellRange cells, std::uint64_t count, std::uint64_t weight);

 private:
  // Returns whether the part is one of the recent ones, and makes it one.
  bool remember(std::uint64_t part);

  static inline thread_local constinit PassMeter* current_ = nullptr;
  std::uint64_t work_ = 0;
  std::uint64_t work_max_ = 0;
  std::uint64_t value_id_ = 0;
  std::array<std::uint64_t, 8> recent_{};  // each is a part's number plus its value's id
  std::size_t next_recent_ = 0;
};

}  // namespace holdfast::collection
