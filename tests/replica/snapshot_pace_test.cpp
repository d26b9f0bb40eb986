// Tests that a snapshot is throttled when the log's syncs get slow.
#include <gtest/gtest.h>

#include "replica/snapshot_sent.hpp"
#include "replica/snapshots/slow_sync_watch.hpp"

namespace holdfast::replica {
namespace {

using namespace std::chrono_literals;

class LogDelayTest : public testing::Test {
 protected:
  // Simulates `count` log entries that each take `time` to sync, and returns
  // SlowSyncWatch::is_high().
  bool is_high_after(int count, Duration time, bool is_making_snapshot) {
    for (; count > 0; --count, ++durable_) {
      delay_.observe(now_, durable_.next(), durable_, is_making_snapshot);
      now_ += time;
      delay_.observe(now_, durable_.next(), durable_.next(), is_making_snapshot);
    }
    return delay_.is_high(now_);
  }

  SlowSyncWatch delay_;
  Instant now_{1s};
  Index durable_;
};

TEST_F(LogDelayTest, SyncsGetSlowAndRecover_IsHighMeanwhile) {
  EXPECT_FALSE(is_high_after(100, 1ms, false));
  EXPECT_FALSE(is_high_after(100, 5ms, true));
  EXPECT_TRUE(is_high_after(1, 20ms, true));
  EXPECT_TRUE(is_high_after(1000, 20ms, true)) << "a snapshot does not change what is usual";
  EXPECT_FALSE(is_high_after(200, 1ms, true));
}

TEST_F(LogDelayTest, DiskIsAlwaysSlow_IsNotHigh) {
  EXPECT_FALSE(is_high_after(200, 30ms, false));
  EXPECT_FALSE(is_high_after(10, 40ms, true));
}

TEST_F(LogDelayTest, TimedEntryIsTruncated_IsNotHigh) {
  delay_.observe(now_, Index(9), Index(5), true);
  delay_.observe(now_ + 1ms, Index(5), Index(5), true);
  delay_.observe(now_ + 1s, Index(5), Index(5), true);
  EXPECT_FALSE(delay_.is_high(now_ + 1s));
}

// The node has 2 MB of data, so an unthrottled snapshot takes about 30 ms.
class SnapshotPace : public SnapshotSent {
 protected:
  static constexpr std::size_t kLogBytes = 4'000'000;

  SnapshotPace() : SnapshotSent(config()) {
    for (int i = 0; i < 40; ++i) write("k" + std::to_string(i), 50'000);
    pass_making();
    EXPECT_EQ(answered.size(), 40U);
  }
  static Config config() {
    Config config;
    config.snapshot_log_bytes = kLogBytes;
    config.state_chunk_bytes = 50'000;
    return config;
  }
  void write(const std::string& key, std::size_t bytes) {
    const std::string value(bytes, 'v');
    const std::vector<std::string_view> words{"SET", key, value};
    node->submit_write(now, {1, ++request_}, kv::parse_logged_call(words));
  }
  void stall_log() {
    log_hangs = true;
    write("small", 1);
    for (int i = 0; i < 10; ++i) pass(1ms);
  }
  void begin_snapshot() {
    node->submit_admin(now, {2, 1}, SnapshotRequest());
    turn();
    ASSERT_TRUE(node->status().making_snapshot);
  }
  Duration time_until_made() {
    const Instant begin = now;
    while (node->status().making_snapshot && now < begin + 10s) pass(1ms);
    return now - begin;
  }

  std::uint64_t request_ = 0;
};

TEST_F(SnapshotPace, LogIsFast_CopiesAtTheUsualRate) {
  begin_snapshot();
  write("small", 1);
  EXPECT_LT(time_until_made(), 60ms);
}

TEST_F(SnapshotPace, LogIsSlow_GivesWayAndStillEnds) {
  stall_log();
  begin_snapshot();
  const Duration time = time_until_made();
  EXPECT_GT(time, 150ms);
  EXPECT_LT(time, 400ms);
}

// Once the log has grown a lot, a snapshot must run at its usual rate even if syncs are slow.
// Otherwise it would later need the disk's whole bandwidth to finish before the next one is due.
TEST_F(SnapshotPace, LogIsSlowButHasGrown_CopiesAtTheUsualRate) {
  stall_log();
  begin_snapshot();
  log_hangs = false;  // the log counts as slow for another 200 ms
  write("large", kLogBytes * 45 / 100);
  EXPECT_LT(time_until_made(), 60ms);
}

}  // namespace
}  // namespace holdfast::replica
