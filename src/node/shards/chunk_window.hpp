#pragma once

#include <algorithm>
#include <cstddef>

#include "base/time.hpp"

namespace holdfast::node {

// Limits the bytes of a move that are on their way into the target's log, because the writes of the
// target's clients wait behind them. The fastest confirmation shows what distance and disk cost.
// Any further delay is a queue, and the window shrinks until that queue is short.
class ChunkWindow {
 public:
  static constexpr std::size_t kBytesMin = 256 << 10, kBytesMax = 2 << 20;
  static constexpr Duration kQueueTimeMax = std::chrono::milliseconds(10);

  bool has_room() const { return under_way_ < bytes_; }
  void added(std::size_t bytes) { under_way_ += bytes; }
  void confirmed(std::size_t bytes, Duration took) {
    under_way_ -= bytes;
    fastest_ = std::min(fastest_, took);
    // A round trip halves the window, or adds a quarter.
    bytes_ = took - fastest_ > kQueueTimeMax ? bytes_ - std::min(bytes / 2, bytes_ - kBytesMin)
                                             : std::min(bytes_ + bytes / 4, kBytesMax);
  }

 private:
  std::size_t bytes_ = kBytesMin;
  std::size_t under_way_ = 0;
  Duration fastest_ = Duration::max();
};

}  // namespace holdfast::node
