#include <gtest/gtest.h>

#include "sim/clerk_client.hpp"
#include "sim/kv_cluster.hpp"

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
  ClerkClient client(cluster, recorder, Workload({.padding = 2'000}, 1, Rng(1)), 1, {}, {}, Rng(2));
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

}  // namespace
}  // namespace holdfast::sim
