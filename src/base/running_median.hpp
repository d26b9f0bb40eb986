#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

namespace holdfast {

// The median of the last five samples. It ignores up to two outliers among them.
class RunningMedian {
 public:
  void add(std::uint64_t sample) {
    if (count_ == 0) samples_.fill(sample);
    samples_[count_++ % samples_.size()] = sample;
  }
  // Returns zero if there is no sample yet.
  std::uint64_t value() const {
    auto sorted = samples_;
    std::ranges::sort(sorted);
    return sorted[sorted.size() / 2];
  }

 private:
  std::array<std::uint64_t, 5> samples_ = {};
  std::size_t count_ = 0;
};

}  // namespace holdfast
