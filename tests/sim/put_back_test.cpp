// Tests the promise about disks that are put back, with its exact times: a witness has seen the
// node two seconds after the copy, and reaches it within two seconds of its start.
#include <gtest/gtest.h>

#include "sim/conversation.hpp"
#include "sim/kv_cluster.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

// The parameter is the seed.
class PutBack : public testing::TestWithParam<std::uint64_t> {
 protected:
  PutBack() {
    cluster.start_all();
    cluster.run_for(2s + 97ms * static_cast<int>(GetParam()));
    leader = cluster.leader();
    reverted = cluster.others(leader)[0];
    witness = cluster.others(leader)[1];
  }

  // Returns the reply if it is a number.
  std::optional<std::int64_t> ask(NodeId node, const std::vector<std::string>& words) {
    std::optional<std::int64_t> number;
    bool is_done = false;
    Conversation conversation(cluster, ++clients, node);
    conversation.ask({words}, [&](const auto& reply) {
      is_done = true;
      const auto* found = reply ? std::get_if<std::int64_t>(&reply->value) : nullptr;
      if (found != nullptr) number = *found;
    });
    EXPECT_TRUE(cluster.run_until([&] { return is_done; }, 20s));
    return number;
  }
  bool is_suspect(NodeId node) { return cluster.process(node).program()->core().is_suspect(); }
  // The cluster is idle, so the log at the time of the copy is the one that the witness last sees.
  void leave_write_at_leader_alone() {
    cluster.copy_disk(reverted);
    cluster.run_for(2s);
    cluster.crash(witness, true);
    ASSERT_EQ(ask(leader, {"INCR", "orders"}), 1);
    // The record of this write tells the leader's next process that the first one was committed.
    ASSERT_EQ(ask(leader, {"INCR", "other"}), 1);
    cluster.crash(leader, true);
    ASSERT_TRUE(cluster.put_disks_back({reverted}));
    cluster.expect_witness(reverted);
    cluster.start(reverted);
    cluster.run_for(1900ms);
    cluster.start(witness);
    cluster.run_for(10s);
    ASSERT_TRUE(is_suspect(reverted));
    ASSERT_FALSE(cluster.leader());
  }

  Cluster cluster{kv_cluster(3, GetParam())};
  NodeId leader, reverted, witness;
  std::uint64_t clients = 0;
};

TEST_P(PutBack, WriteIsOnlyAtANodeThatIsDown_TheClusterWaitsForIt) {
  ASSERT_NO_FATAL_FAILURE(leave_write_at_leader_alone());
  // A restart without the witness does not end the suspicion.
  for (const NodeId node : {witness, reverted}) cluster.crash(node, true);
  cluster.start(reverted);
  EXPECT_TRUE(is_suspect(reverted));
  cluster.start_all();
  cluster.run_for(3s);
  EXPECT_EQ(ask(reverted, {"INCR", "orders"}), 2);
  cluster.crash(leader, true);
  EXPECT_EQ(ask(reverted, {"INCR", "orders"}), 3);
  EXPECT_TRUE(cluster.has_data(reverted));
}

TEST_P(PutBack, LossIsAccepted_TheClusterGoesOnAndTheLastCopyIsKept) {
  ASSERT_NO_FATAL_FAILURE(leave_write_at_leader_alone());
  cluster.monitor().give_up();
  EXPECT_EQ(ask(witness, {"RAFT", "ACCEPTLOSS"}), 0);
  EXPECT_EQ(ask(reverted, {"RAFT", "ACCEPTLOSS"}), 1);
  cluster.run_for(2s);
  EXPECT_EQ(ask(witness, {"INCRBY", "orders", "10"}), 10);
  cluster.start(leader);
  cluster.run_for(3s);
  EXPECT_FALSE(cluster.has_data(leader));
  EXPECT_EQ(ask(reverted, {"INCR", "orders"}), 11);
}

TEST_P(PutBack, TwoDisksOfThree_TheIntactNodeKeepsAllWrites) {
  const NodeId intact = GetParam() % 2 == 0 ? leader : witness;
  const std::vector<NodeId> others = cluster.others(intact);
  for (const NodeId node : others) cluster.copy_disk(node);
  ASSERT_EQ(ask(intact, {"INCR", "orders"}), 1);
  cluster.run_for(2s);
  if (GetParam() % 4 < 2) cluster.crash(intact, true);
  ASSERT_TRUE(cluster.put_disks_back({others.begin(), others.end()}));
  for (const NodeId node : others) cluster.expect_witness(node);
  for (const NodeId node : others) cluster.start(node);
  cluster.run_for(1900ms);
  cluster.start(intact);
  cluster.run_for(3s);
  for (const NodeId node : others) EXPECT_TRUE(cluster.has_data(node) && !is_suspect(node));
  EXPECT_EQ(ask(others[0], {"INCR", "orders"}), 2);
}

TEST_P(PutBack, AllLosePowerAndOneStaysDown_TheOthersServeTwoSecondsLater) {
  ASSERT_EQ(ask(leader, {"INCR", "orders"}), 1);
  for (const NodeId node : cluster.nodes()) cluster.crash(node, true);
  for (const NodeId node : {reverted, witness}) cluster.start(node);
  const Duration election = raft::Config().election_timeout_max;
  EXPECT_TRUE(cluster.run_until([&] { return !!cluster.leader(); }, 2s + election));
  EXPECT_EQ(ask(witness, {"INCR", "orders"}), 2);
}

TEST_P(PutBack, AllLosePowerAndReturn_NobodyWaits) {
  for (const NodeId node : cluster.nodes()) cluster.crash(node, true);
  cluster.start_all();
  EXPECT_TRUE(cluster.run_until([&] { return !!cluster.leader(); }, 1500ms));
}

// A machine that is resumed from an old state still runs, but has lower counts than its peers have
// heard.
TEST_P(PutBack, RunningLeaderMeetsAWitness_ItStartsAgainAsASuspect) {
  cluster.monitor().give_up();
  wire::Hello hello = cluster.process(witness).program()->node()->hello_to(leader);
  hello.heard.count += 4;
  const std::uint64_t before = cluster.process(leader).incarnation();
  cluster.process(leader).input([&](Program& program) { program.node()->peer_introduced(hello); });
  const Process& process = cluster.process(leader);
  ASSERT_TRUE(cluster.run_until(
      [&] { return process.incarnation() > before && process.is_running(); }, 1s));
  EXPECT_TRUE(is_suspect(leader));
  cluster.run_for(3s);
  EXPECT_FALSE(is_suspect(leader));
  EXPECT_EQ(ask(leader, {"INCR", "orders"}), 1);
}

INSTANTIATE_TEST_SUITE_P(Seeds, PutBack, testing::Range<std::uint64_t>(1, 9));

}  // namespace
}  // namespace holdfast::sim
