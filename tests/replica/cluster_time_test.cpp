#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replica/test_cluster.hpp"

namespace holdfast::replica {
namespace {

using testing::Contains;
using testing::HasSubstr;

constexpr std::uint64_t kWallAtStart = 1'700'000'000'000;
constexpr std::uint64_t kHour = 3'600'000;

// Three nodes whose wall clocks agree, with a key that expires in a minute.
class ClusterTime : public testing::Test {
 protected:
  ClusterTime() {
    set_walls(kWallAtStart);
    EXPECT_FALSE(
        cluster.await(cluster.write(cluster.elect(), {"SET", "k", "v", "EX", "60"})).is_error());
    cluster.run_for(3000);
  }

  void set_walls(std::uint64_t ms) {
    for (std::uint64_t id = 1; id <= 3; ++id) cluster.wall_ms[id] = ms;
  }
  // Cuts the leader off and returns its successor.
  std::uint64_t depose() {
    const std::uint64_t old = cluster.leader();
    cluster.cut(old);
    cluster.run_until([&] { return cluster.leader() != 0 && cluster.leader() != old; });
    return cluster.leader();
  }
  std::int64_t exists(const char* key) {
    return std::get<std::int64_t>(
        cluster.await(cluster.read(cluster.elect(), {"EXISTS", key})).value);
  }

  TestCluster cluster{3};
};

TEST_F(ClusterTime, NewLeaderWhoseWallClockIsFast_ExpiresNothingEarly) {
  set_walls(kWallAtStart + kHour);
  const std::uint64_t leader = depose();
  cluster.await(cluster.write(leader, {"SET", "other", "v"}));
  EXPECT_EQ(exists("k"), 1);
  EXPECT_LT(cluster.at(leader).status().cluster_time_ms, kWallAtStart + 60'000);
  EXPECT_GT(cluster.at(leader).status().wall_ahead_ms, 3'500'000);
  EXPECT_THAT(cluster.warnings, Contains(HasSubstr("s ahead of the cluster time")));
  cluster.run_for(60'000);
  EXPECT_EQ(exists("k"), 0) << "time goes on";
}

TEST_F(ClusterTime, NewLeaderWhoseWallClockIsSlow_ContinuesFromTheLastEntry) {
  set_walls(kWallAtStart - kHour);
  cluster.run_for(30'000);  // nobody writes
  const std::uint64_t leader = depose();
  cluster.await(cluster.write(leader, {"SET", "other", "v"}));
  EXPECT_GT(cluster.at(leader).status().cluster_time_ms, kWallAtStart + 25'000);
  EXPECT_THAT(cluster.warnings, Contains(HasSubstr("s behind the cluster time")));
}

TEST_F(ClusterTime, RestartOfAllNodes_ContinuesFromTheWallClockAndWarns) {
  for (std::uint64_t id = 1; id <= 3; ++id) cluster.crash(id);
  set_walls(kWallAtStart + kHour);
  for (std::uint64_t id = 1; id <= 3; ++id) cluster.restart(id);
  EXPECT_EQ(exists("k"), 0);
  EXPECT_THAT(cluster.warnings,
              testing::ElementsAre(HasSubstr("forward by 3603 s to the wall clocks")));
}

TEST_F(ClusterTime, ClocksThatAgree_CauseNoWarning) {
  cluster.run_for(30'000);
  depose();
  cluster.heal();
  cluster.run_for(30'000);
  EXPECT_THAT(cluster.warnings, testing::IsEmpty());
  for (std::uint64_t id = 1; id <= 3; ++id) {
    EXPECT_LT(std::abs(cluster.at(id).status().wall_ahead_ms), 1000);
  }
}

// The leader proposes expiries only every 40 ms, so `late` is still stored after its time to live.
TEST_F(ClusterTime, KeyIsDueButNotRemovedYet_NoKindOfReadSeesIt) {
  const std::string script = "return redis.call('EXISTS', 'late')";
  const std::vector<std::vector<std::string_view>> reads{
      {"EXISTS", "late"}, {"EVAL_RO", script, "0"}, {"EVAL_RO", script, "1", "k"}};
  cluster.at(cluster.leader()).set_known_rules(kv::kRules);
  for (const auto& words : reads) {
    for (std::uint64_t node = 1; node <= 3; ++node) {
      cluster.await(cluster.write(cluster.leader(), {"SET", "early", "v", "PX", "100"}));
      cluster.await(cluster.write(cluster.leader(), {"SET", "late", "v", "PX", "110"}));
      cluster.run_for(115);
      ASSERT_NE(cluster.at(node).machine().keyspace(0).find("late"), nullptr);
      EXPECT_EQ(cluster.await(cluster.read(node, words)), kv::Reply::integer(0))
          << testing::PrintToString(words) << " at node " << node;
    }
  }
}

// Kills: a restarted node counts the expired keys of the log that it replays once more.
TEST_F(ClusterTime, KeysThatExpire_AreCountedByEachNodeOnce) {
  const auto expired = [&](std::uint64_t node) {
    return cluster.at(node).status().removals.keys_expired;
  };
  const auto mean_ttl = [&](std::uint64_t node) {
    return static_cast<double>(cluster.at(node).status().databases.at(0).ttl_mean_ms);
  };
  EXPECT_NEAR(mean_ttl(cluster.leader()), 57'000, 1000);
  cluster.run_for(30'000);  // nobody writes
  for (std::uint64_t id = 1; id <= 3; ++id) {
    EXPECT_NEAR(mean_ttl(id), 27'000, 1000) << id;
    EXPECT_EQ(expired(id), 0u) << id;
  }
  cluster.run_for(30'000);
  for (std::uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(expired(id), 1u) << id;
  cluster.crash(1);
  cluster.restart(1);
  ASSERT_FALSE(cluster.await(cluster.write(1, {"SET", "short", "v", "PX", "100"})).is_error());
  EXPECT_EQ(expired(1), 0u) << "the replay";
  cluster.run_for(1000);
  EXPECT_EQ(expired(1), 1u);
}

// The cluster has the newest rules, and a key that expires in a day.
class ClockOffsets : public ClusterTime {
 protected:
  ClockOffsets() {
    cluster.at(cluster.leader()).set_known_rules(kv::kRules);
    cluster.await(cluster.write(cluster.leader(), {"SET", "day", "v", "EX", "86400"}));
  }

  void restart_all(std::uint64_t wall_ms) {
    for (std::uint64_t id = 1; id <= 3; ++id) cluster.crash(id);
    set_walls(wall_ms);
    for (std::uint64_t id = 1; id <= 3; ++id) cluster.restart(id);
    cluster.await(cluster.write(cluster.elect(), {"SET", "other", "v"}));
  }
  void boot_ahead_and_correct() {
    restart_all(kWallAtStart + 8 * kHour);
    set_walls(kWallAtStart);
    cluster.run_for(40'000);
  }
  double offset_hours() {
    return static_cast<double>(
               cluster.at(cluster.elect()).machine().keyspace(0).clock_offset_ms()) /
           kHour;
  }
  double seconds_left() {
    const kv::Reply left = cluster.await(cluster.read(cluster.elect(), {"TTL", "day"}));
    return static_cast<double>(std::get<std::int64_t>(left.value));
  }
};

TEST_F(ClockOffsets, ClocksWereAheadAtARestart_TimeIsRightAgainAndKeysKeepTheirs) {
  restart_all(kWallAtStart + 8 * kHour);
  const double left = seconds_left();
  set_walls(kWallAtStart);
  cluster.wall_ms[cluster.leader()] += 8 * kHour;  // a minority stays wrong
  cluster.run_for(40'000);
  EXPECT_NEAR(offset_hours(), 8, 0.001);
  EXPECT_NEAR(seconds_left(), left - 40, 1);
  EXPECT_EQ(exists("k"), 0);
}

TEST_F(ClockOffsets, AllNodesAreDownAfterACorrection_TheOutageCounts) {
  boot_ahead_and_correct();
  const double left = seconds_left();
  restart_all(kWallAtStart + kHour);
  EXPECT_NEAR(seconds_left(), left - 3600, 3);
  EXPECT_NEAR(offset_hours(), 8, 0.001);
}

TEST_F(ClockOffsets, MachinesBootWithTheSameWrongTimeAgain_NoKeyExpiresEarly) {
  boot_ahead_and_correct();
  const double left = seconds_left();
  boot_ahead_and_correct();
  EXPECT_NEAR(seconds_left(), left - 40, 3);
  EXPECT_NEAR(offset_hours(), 8, 0.001);
}

TEST_F(ClockOffsets, MajorityIsBehindForAWhile_LeavesNoOffset) {
  const double left = seconds_left();
  set_walls(kWallAtStart - kHour);
  cluster.run_for(15'000);
  EXPECT_EQ(offset_hours(), 0);
  cluster.run_for(25'000);
  EXPECT_NEAR(offset_hours(), 1, 0.001);
  set_walls(kWallAtStart);
  cluster.run_for(20'000);
  EXPECT_EQ(offset_hours(), 0);
  EXPECT_NEAR(seconds_left(), left - 60, 1);
}

TEST_F(ClockOffsets, LeaderIsBehindAndAnotherNodeIsDown_NoOffsetIsSet) {
  const std::uint64_t leader = cluster.leader();
  cluster.wall_ms[leader % 3 + 1] -= kHour;
  cluster.run_for(25'000);
  cluster.crash(leader % 3 + 1);
  cluster.run_for(25'000);
  cluster.wall_ms[leader] -= kHour;
  cluster.run_for(40'000);
  EXPECT_EQ(offset_hours(), 0);
}

TEST_F(ClockOffsets, ClocksShowTheYear1970_NoOffsetIsSet) {
  set_walls(kHour);
  cluster.run_for(40'000);
  EXPECT_EQ(offset_hours(), 0);
}

TEST_F(ClusterTime, TimeIsAheadUnderOlderRules_IsCorrectedAfterTheUpgrade) {
  set_walls(kWallAtStart - kHour);
  cluster.run_for(40'000);
  Replica& leader = cluster.at(cluster.leader());
  EXPECT_EQ(leader.machine().keyspace(0).clock_offset_ms(), 0U);
  leader.set_known_rules(kv::kRules);
  cluster.run_for(15'000);
  EXPECT_LT(std::abs(leader.status().wall_ahead_ms), 100);
}

}  // namespace
}  // namespace holdfast::replica
