#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "kv/state/eviction.hpp"
#include "replica/test_cluster.hpp"

namespace holdfast::replica {
namespace {

class FullCache : public testing::Test {
 protected:
  FullCache() {
    cluster.config.batch_bytes_max = 64 << 10;
    cluster.config.window_bytes = 2 << 20;
    cluster.delay_ms_max = 1;  // messages keep their order, as over TCP
    for (std::uint64_t node = 1; node <= 3; ++node) {
      cluster.crash(node);
      cluster.restart(node);
      cluster.at(node).set_known_rules(kv::kRules);
    }
    leader = cluster.elect();
    follower = leader % 3 + 1;
  }
  void declare(std::string_view caches) {
    ASSERT_EQ(cluster.await(cluster.write(leader, {"|configure", "caches", caches})),
              kv::Reply::ok());
  }
  std::uint64_t cache_bytes() { return cluster.at(leader).machine().eviction().caches()[0].bytes; }
  std::uint64_t set(std::uint64_t node, int number, std::size_t bytes) {
    return cluster.write(node, {"SET", "c" + std::to_string(number), std::string(bytes, 'v')});
  }

  TestCluster cluster{3};
  std::uint64_t leader = 0;
  std::uint64_t follower = 0;
};

TEST_F(FullCache, TenBudgetsWrittenAtOnceAtAllNodes_ExceedItByLessThanATenth) {
  constexpr std::uint64_t kBudget = 4 << 20;
  declare("prefix=c budget=4mb");
  std::uint64_t first = 0, second = 0, most = 0;
  for (int number = 0; number < 2600; number += 2) {
    first = set(number % 4 == 0 ? leader : follower % 3 + 1, number, 16'000);
    second = set(follower, number + 1, 16'000);
  }
  ASSERT_TRUE(cluster.run_until([&] {
    most = std::max(most, cache_bytes());
    return cluster.answer(first) && cluster.answer(second) && cache_bytes() <= kBudget;
  }));
  EXPECT_EQ(cluster.answer(first), kv::Reply::ok());
  EXPECT_EQ(cluster.answer(second), kv::Reply::ok());
  EXPECT_LT(most, kBudget + kBudget / 10);
  EXPECT_TRUE(cluster.run_until([&] { return cluster.converged(); }));
  EXPECT_GT(cache_bytes(), kBudget * 85 / 100);
}

TEST_F(FullCache, KeyThatIsReadAtAnotherNode_SurvivesAlsoAChangeOfLeader) {
  declare("prefix=c budget=10kb");
  for (int number = 0; number < 20; ++number) cluster.await(set(leader, number, 200));
  cluster.await(cluster.read(leader, {"GET", "c0"}));
  cluster.await(cluster.read(follower, {"GET", "c1"}));
  cluster.run_for(20);
  cluster.crash(leader);
  ASSERT_TRUE(
      cluster.run_until([&] { return cluster.leader() != 0 && cluster.leader() != leader; }));
  leader = cluster.leader();
  declare("prefix=c budget=2kb");
  ASSERT_TRUE(cluster.run_until([&] { return cache_bytes() <= 2048; }));
  EXPECT_EQ(cluster.await(cluster.read(leader, {"EXISTS", "c0", "c1"})), kv::Reply::integer(2));
}

TEST_F(FullCache, FarAboveItsBudgetAtANewLeader_WritesGoOnWhileItShrinks) {
  constexpr std::uint64_t kBudget = 64 << 10;
  std::uint64_t last = 0;
  for (int number = 0; number < 30'000; ++number) last = set(leader, number, 1);
  cluster.await(last);
  declare("prefix=c budget=1gb");
  const auto is_indexed = [&] {
    return std::ranges::none_of(std::array<std::uint64_t, 3>{1, 2, 3}, [&](std::uint64_t node) {
      return cluster.at(node).machine().eviction().is_indexing();
    });
  };
  ASSERT_TRUE(cluster.run_until(is_indexed));
  declare("prefix=c budget=64kb");
  cluster.crash(leader);
  ASSERT_TRUE(
      cluster.run_until([&] { return cluster.leader() != 0 && cluster.leader() != leader; }));
  leader = cluster.leader();
  EXPECT_EQ(cluster.await(cluster.write(leader, {"SET", "job", "1"})), kv::Reply::ok());
  EXPECT_GT(cache_bytes(), 4 * kBudget);
  EXPECT_TRUE(cluster.run_until([&] { return cache_bytes() <= kBudget; }));
}

TEST_F(FullCache, StreamOfAFeedInside_TakesNothingFromTheBudget) {
  declare("db=0 budget=10kb");
  cluster.await(cluster.write(leader, {"FEED", "CREATE", "changes", "c", "VALUES", "1000"}));
  for (int round = 0; round < 100; ++round) cluster.await(set(leader, round % 2, 1000));
  cluster.run_for(20);
  EXPECT_EQ(cluster.at(leader).status().removals.keys_evicted, 0U);
}

TEST_F(FullCache, KeyAboveTheBudgetThatChangesAllTheTime_IsEvicted) {
  declare("prefix=c budget=1kb");
  const std::string element(2000, 'v');
  EXPECT_TRUE(cluster.run_until(
      [&] {
        cluster.write(follower, {"RPUSH", "c", element});
        return cluster.at(leader).status().removals.keys_evicted >= 10;
      },
      1000));
}

}  // namespace
}  // namespace holdfast::replica
