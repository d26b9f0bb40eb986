#include "node/shards/chunk_window.hpp"

#include <gtest/gtest.h>

#include <deque>

namespace holdfast::node {
namespace {

using namespace std::chrono_literals;

// Sends chunks to a target that is `round_trip` away, and stores one after the other.
struct WindowedCopy {
  static constexpr int kChunks = 1000;

  WindowedCopy(Duration round_trip, Duration per_chunk) {
    ChunkWindow window;
    window.confirmed(0, round_trip);
    std::deque<std::pair<Duration, Duration>> under_way;  // the times of sending and confirmation
    Duration busy_until{};
    for (int chunk = 0; chunk < kChunks; ++chunk) {
      while (window.has_room()) {
        window.added(ChunkWindow::kBytesMin);
        busy_until = std::max(busy_until, elapsed) + per_chunk;
        longest_queue = std::max(longest_queue, busy_until - elapsed);
        under_way.emplace_back(elapsed, busy_until + round_trip);
      }
      elapsed = under_way.front().second;
      window.confirmed(ChunkWindow::kBytesMin, elapsed - under_way.front().first);
      under_way.pop_front();
    }
  }

  Duration elapsed{}, longest_queue{};
};

TEST(ChunkWindow, SlowTarget_HasOneChunkInItsQueue) {
  EXPECT_EQ(WindowedCopy(1ms, 15ms).longest_queue, 15ms);
}

TEST(ChunkWindow, FasterTarget_StaysBusyWithAShortQueue) {
  const WindowedCopy copy(2ms, 4ms);
  EXPECT_LE(copy.longest_queue, 2 * ChunkWindow::kQueueTimeMax);
  EXPECT_LT(copy.elapsed / WindowedCopy::kChunks, 5ms);
}

TEST(ChunkWindow, FarTarget_GetsTheWholeWindow) {
  EXPECT_LT(WindowedCopy(80ms, 1ms).elapsed / WindowedCopy::kChunks, 80ms / 7);
}

}  // namespace
}  // namespace holdfast::node
