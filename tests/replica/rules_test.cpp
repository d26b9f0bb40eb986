#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "base/version.hpp"
#include "replica/test_cluster.hpp"

// See kv::kRules.

namespace holdfast::replica {
namespace {

constexpr std::uint32_t kOldRules = kv::kRules - 1;

class Rules : public testing::Test {
 protected:
  Rules() {
    cluster_.config.limits.checkpoint_interval = 5;
    restart_all();
  }

  void restart_all() {
    for (const std::uint64_t id : kNodes) restart(id, kv::kRules);
  }
  void restart(std::uint64_t id, std::uint32_t known_rules) {
    cluster_.crash(id);
    cluster_.config.rules = known_rules;
    cluster_.restart(id);
  }
  // Tells all nodes that every member knows this version, as the hellos do.
  void all_know(std::uint32_t version) {
    for (const std::uint64_t id : kNodes) cluster_.at(id).set_known_rules(version);
  }
  void write_at_each_node(int times) {
    for (int i = 0; i < times; ++i) {
      for (const std::uint64_t id : kNodes) {
        EXPECT_EQ(cluster_.await(cluster_.write(id, {"SET", "k", std::to_string(i)})),
                  kv::Reply::ok());
      }
    }
  }
  bool is_in_force(std::uint32_t version) {
    return std::ranges::all_of(
        kNodes, [&](std::uint64_t id) { return cluster_.at(id).machine().rules() == version; });
  }

  static constexpr std::array<std::uint64_t, 3> kNodes{1, 2, 3};
  TestCluster cluster_{3};
};

// Kills: a node that takes a write before it has replayed its log, and so does not know the rules
// by which replicas check rights.
TEST_F(Rules, WriteAtANodeThatHasJustStarted_IsCheckedByTheRightsInTheLog) {
  all_know(kv::kRules);
  const std::uint64_t leader = cluster_.elect(), other = leader % 3 + 1;
  ASSERT_TRUE(cluster_.run_until([&] { return is_in_force(kv::kRules); }));
  cluster_.crash(other);
  ASSERT_EQ(cluster_.await(cluster_.write(leader, {"|set-user", "default", "nopass", "-set"})),
            kv::Reply::ok());
  cluster_.restart(other);
  EXPECT_EQ(cluster_.await(cluster_.write(other, {"SET", "k", "v"})),
            kv::Reply::error("NOPERM User default has no permissions to run the 'set' command"));
}

TEST_F(Rules, MemberIsDown_AQuorumRaisesThemBeforeItServes) {
  cluster_.crash(3);
  const std::uint64_t leader = cluster_.elect();
  EXPECT_EQ(cluster_.await(cluster_.write(3 - leader, {"LPUSH", "list", "v"})),
            kv::Reply::integer(1));
  EXPECT_EQ(cluster_.at(leader).machine().rules(), kOldestServedRules);
}

TEST_F(Rules, StayUntilAllMembersKnowNewerOnes) {
  cluster_.elect();
  write_at_each_node(3);
  all_know(kOldRules);
  write_at_each_node(3);
  EXPECT_TRUE(is_in_force(kOldRules));
  all_know(kv::kRules);
  EXPECT_TRUE(cluster_.run_until([&] { return is_in_force(kv::kRules); }));
}

TEST_F(Rules, NodeThatDoesNotKnowThem_AppliesNothingAfterTheirEntry) {
  const std::uint64_t leader = cluster_.elect();
  const std::uint64_t old = leader % kNodes.size() + 1;
  restart(old, kOldRules);
  write_at_each_node(1);
  all_know(kv::kRules);
  ASSERT_TRUE(cluster_.run_until([&] { return is_in_force(kv::kRules); }));
  const Index last = cluster_.at(old).status().applied_index;
  EXPECT_EQ(cluster_.await(cluster_.write(leader, {"SET", "k", "new"})), kv::Reply::ok());
  cluster_.run_for(100);
  EXPECT_GT(cluster_.at(old).core().commit_index(), last);
  EXPECT_EQ(cluster_.at(old).status().applied_index, last);
}

// False alarms would make nodes throw their data away.
TEST_F(Rules, HealthyReplicasThatCompareTheirStates_FindNoDamage) {
  all_know(kv::kRules);
  for (int round = 0; round < 5; ++round) {
    cluster_.elect();
    write_at_each_node(7);
    restart(1 + static_cast<std::uint64_t>(round) % 3, kv::kRules);
    all_know(kv::kRules);
  }
  cluster_.elect();
  write_at_each_node(7);
  for (const std::uint64_t id : kNodes)
    EXPECT_TRUE(cluster_.at(id).state_check().healthy_nodes().empty()) << id;
  EXPECT_TRUE(is_in_force(kv::kRules));
}

}  // namespace
}  // namespace holdfast::replica
