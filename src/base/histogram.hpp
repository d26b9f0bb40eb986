#pragma once

#include <algorithm>
#include <bit>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <numeric>
#include <vector>

namespace holdfast {

// Counts times in buckets, like HdrHistogram. There are kPart buckets, a power of two, between a
// time and its double, so a bucket is at most 1/kPart of its times wide. Times below 2 * kPart
// microseconds are exact. Times above one hour count as one hour.
template <std::size_t kPart>
class Histogram {
 public:
  using Time = std::chrono::microseconds;

  void add(Time time, std::uint64_t times = 1) {
    const std::uint64_t value =
        static_cast<std::uint64_t>(std::clamp<std::int64_t>(time.count(), 0, kMost));
    counts_[bucket_of(value)] += times;
    count_ += times;
    most_ = std::max(most_, value);
  }

  std::uint64_t count() const { return count_; }
  Time most() const { return Time(most_); }
  // REQUIRES: `time` is a power of two, and at most one hour.
  std::uint64_t count_below(Time time) const {
    const std::size_t end = bucket_of(static_cast<std::uint64_t>(time.count()));
    return std::accumulate(counts_.data(), counts_.data() + end, std::uint64_t{0});
  }

  // Returns the time that this share (0 to 1) of all times does not exceed; zero if there are none.
  Time percentile(double share) const {
    const auto wanted = static_cast<std::uint64_t>(std::ceil(share * static_cast<double>(count_)));
    std::uint64_t seen = 0;
    for (std::size_t bucket = 0; bucket < counts_.size(); ++bucket) {
      seen += counts_[bucket];
      if (seen >= std::max<std::uint64_t>(wanted, 1)) return Time(std::min(last_of(bucket), most_));
    }
    return Time(0);
  }

 private:
  static constexpr std::int64_t kMost = 3'600'000'000;

  static std::size_t bucket_of(std::uint64_t value) {
    if (value < kPart) return value;
    const auto shift = static_cast<std::size_t>(std::bit_width(value)) - std::bit_width(kPart);
    return shift * kPart + (value >> shift);
  }
  static std::uint64_t last_of(std::size_t bucket) {
    if (bucket < kPart) return bucket;
    const std::size_t shift = bucket / kPart - 1;
    return ((bucket % kPart + kPart + 1) << shift) - 1;
  }

  std::vector<std::uint64_t> counts_ = std::vector<std::uint64_t>(bucket_of(kMost) + 1);
  std::uint64_t count_ = 0;
  std::uint64_t most_ = 0;
};

}  // namespace holdfast
