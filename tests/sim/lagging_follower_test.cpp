#include <gtest/gtest.h>

#include "sim/clerk_client.hpp"
#include "sim/kv_cluster.hpp"
#include "sim/talk.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kLogMemory = 10'000;

replica::Config little_memory() {
  replica::Config config;
  config.raft.log_memory_bytes = kLogMemory;
  return config;
}

// The leader has most of the entries that the follower lacks only on disk.
TEST(LaggingFollower, LacksFarMoreThanIsInMemory_GetsTheLogAndNoSnapshot) {
  Cluster cluster(kv_cluster(3, 1, 0, little_memory()));
  cluster.start_all();
  ASSERT_TRUE(cluster.run_until([&] { return bool(cluster.leader()); }, 5s));
  const NodeId follower = cluster.others(cluster.leader()).front();
  cluster.crash(follower, false);

  Recorder recorder(cluster);
  ClerkClient client(cluster, recorder, Operations({.padding = 2'000}, 1, Rng(1)), 1, {}, {},
                     Rng(2));
  client.start();
  const auto log = [&]() -> const raft::Log& {
    return cluster.process(cluster.leader()).program()->core().log();
  };
  ASSERT_TRUE(cluster.run_until(
      [&] { return cluster.leader() && log().bytes() > 100 * kLogMemory; }, 120s));
  client.stop();
  EXPECT_LT(log().memory_bytes(), 2 * kLogMemory);

  cluster.start(follower);
  EXPECT_TRUE(cluster.run_until([&] { return cluster.has_converged(); }, 30s));
  const auto counters = cluster.counters();
  EXPECT_TRUE(counters.counts().contains("trace: raft: loads old entries from disk for node "));
  EXPECT_FALSE(counters.counts().contains("trace: raft: installs a snapshot of entry "));

  // A restart needs no more memory.
  cluster.crash(follower, true);
  cluster.start(follower);
  EXPECT_LE(cluster.process(follower).program()->core().log().memory_bytes(), kLogMemory);
  EXPECT_TRUE(cluster.run_until([&] { return cluster.has_converged(); }, 30s));
}

void expect_catching_up_under_load(replica::Config config, Duration delay = {}) {
  config.snapshot_log_bytes = 20'000;
  config.raft.log_tail_bytes = 0;
  config.snapshot_retry_max = 1s;
  Cluster cluster(kv_cluster(3, 1, 0, config));
  cluster.start_all();
  cluster.run_for(2s);
  const NodeId follower = cluster.others(cluster.leader()).front();
  cluster.crash(follower, false);
  cluster.network().slow_down(follower, cluster.leader(), delay);
  Talk talk({&cluster, cluster.leader()});
  Rng rng(1);
  std::string value(10'000, ' ');
  for (char& byte : value) byte = static_cast<char>(rng.below(256));
  for (int write = 0; write < 200; ++write) {
    if (write == 20) cluster.start(follower);
    ASSERT_TRUE(talk.ask({{"SET", "key", value}}));
    cluster.run_for(100ms);
  }
  EXPECT_TRUE(cluster.has_converged());
}

// At the configured rate, the log would overtake each snapshot.
TEST(LowSnapshotRate, SteadyLoad_FollowerStillCatchesUp) {
  replica::Config config;
  config.snapshot_send_chunk_bytes = 1'000;
  config.snapshot_bytes_per_second = 2'000;
  expect_catching_up_under_load(config);
}

// The same with one small chunk per round trip, where a higher rate does not help.
TEST(SmallSnapshotWindow, SteadyLoad_FollowerStillCatchesUp) {
  replica::Config config;
  config.snapshot_send_chunk_bytes = 100;
  config.snapshot_send_window_bytes = 100;
  expect_catching_up_under_load(config, 60ms);
}

}  // namespace
}  // namespace holdfast::sim
