#include <gtest/gtest.h>

#include <algorithm>

#include "base/version.hpp"
#include "sim/clerk_client.hpp"
#include "sim/conversation.hpp"
#include "sim/kv_cluster.hpp"
#include "sim/operator.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;
using replica::MemberRequest;

MemberRequest request(MemberRequest::Kind kind, NodeId node) {
  MemberRequest request;
  request.kind = kind;
  request.node = node;
  request.address = address_of(node).to_string();
  return request;
}

// Nodes 1 and 2 are the members of the cluster. Node 3 waits to be added.
ClusterOptions two_and_a_spare() {
  return kv_cluster(2, 1, 1);
}

class Members : public testing::Test {
 protected:
  Members() {
    cluster.start_all();
    EXPECT_TRUE(cluster.run_until([&] { return bool(cluster.leader()); }, 5s));
  }
  bool carried_out() {
    return cluster.run_until([&] { return operators.is_idle(); }, 10s);
  }
  bool converges() {
    return cluster.run_until([&] { return cluster.has_converged(); }, 5s);
  }

  Counters counters;
  Cluster cluster{two_and_a_spare()};
  Operator operators{cluster, Rng(1), counters};
};

TEST_F(Members, SpareNode_WaitsUntilItIsAdded) {
  EXPECT_FALSE(cluster.is_up(NodeId(3)));
  operators.join(NodeId(3), request(MemberRequest::Kind::kPromote, NodeId(3)));
  EXPECT_TRUE(carried_out());
  EXPECT_TRUE(cluster.membership().is_voter(NodeId(3)));
  EXPECT_TRUE(converges());
}

TEST_F(Members, RemovedNode_Stops) {
  const NodeId follower = cluster.others(cluster.leader()).front();
  ASSERT_TRUE(cluster.is_up(follower));
  operators.ask(request(MemberRequest::Kind::kRemove, follower), Instant::max());
  EXPECT_TRUE(carried_out());
  EXPECT_TRUE(cluster.run_until([&] { return !cluster.is_up(follower); }, 2s));
  EXPECT_TRUE(converges());
}

// Two voters are both needed for a majority, so neither may lose its data. Of three voters, one
// may.
TEST_F(Members, LostData_IsSurvivedByAMajorityOnly) {
  EXPECT_FALSE(cluster.survives_loss_of(NodeId(2)));
  operators.join(NodeId(3), request(MemberRequest::Kind::kPromote, NodeId(3)));
  ASSERT_TRUE(carried_out() && converges());
  EXPECT_TRUE(cluster.survives_loss_of(NodeId(2)));
  EXPECT_FALSE(cluster.may_remove(NodeId(1)) && cluster.survives_loss_of(NodeId(2)));
}

// The leader may make a joining node a voter just after that node has lost its data. The other
// voter then has no majority to undo the change (seed 5793).
TEST_F(Members, DataOfANodeThatJoins_IsNeededAlready) {
  MemberRequest replace = request(MemberRequest::Kind::kReplace, NodeId(3));
  replace.replaces = NodeId(2);
  ASSERT_TRUE(cluster.may_remove(replace.replaces));
  operators.join(NodeId(3), replace);
  const auto joins = [this] {
    const raft::Membership members = cluster.membership();
    return members.contains(NodeId(3)) && members.find(NodeId(3))->joins;
  };
  ASSERT_TRUE(cluster.run_until(joins, 5s));
  bool may_be_lost = false;
  EXPECT_TRUE(cluster.run_until(
      [&] {
        may_be_lost |= cluster.survives_loss_of(NodeId(3));
        return operators.is_idle();
      },
      10s));
  EXPECT_FALSE(may_be_lost);
}

TEST_F(Members, NodeWithoutData_StaysOutUntilItIsAddedAnew) {
  operators.join(NodeId(3), request(MemberRequest::Kind::kPromote, NodeId(3)));
  ASSERT_TRUE(carried_out() && converges());
  cluster.crash(NodeId(3), true);
  cluster.lose_data(NodeId(3));
  cluster.start(NodeId(3));
  EXPECT_FALSE(cluster.is_up(NodeId(3)));
  operators.join(NodeId(3), request(MemberRequest::Kind::kPromote, NodeId(3)));
  EXPECT_TRUE(carried_out());
  // Also after a restart, the node votes only for candidates that have the entries which it may
  // have acknowledged before it lost its data.
  cluster.crash(NodeId(3), true);
  cluster.start(NodeId(3));
  EXPECT_TRUE(cluster.membership().is_voter(NodeId(3)));
  EXPECT_TRUE(converges());
}

// A cluster of three nodes, with a client that writes.
class VolumeSnapshot : public testing::Test {
 protected:
  VolumeSnapshot() {
    cluster.start_all();
    client.start();
    EXPECT_TRUE(cluster.run_until([&] { return bool(cluster.leader()); }, 5s));
    cluster.run_for(1s);
    follower = cluster.others(cluster.leader()).front();
    // The follower raises no count until the test is over, so no other node gets evidence.
    const storage::Counts counts = cluster.process(follower).stored_counts();
    cluster.run_until([&] { return cluster.process(follower).stored_counts() != counts; }, 1s);
    cluster.copy_disk(follower);
    cluster.run_for(200ms);
    client.stop();
    cluster.run_for(200ms);
  }

  Cluster cluster{kv_cluster(3, 1)};
  Recorder recorder{cluster};
  ClerkClient client{cluster, recorder, Operations({}, 1, Rng(1)), 1, {}, {}, Rng(2)};
  NodeId follower;
};

TEST_F(VolumeSnapshot, IsRestored_NodeNoticesThatItLacksEntries) {
  NodeId joins;
  cluster.on_must_join([&](NodeId node) { joins = node; });
  ASSERT_TRUE(cluster.put_disks_back({follower}));
  cluster.start(follower);
  EXPECT_TRUE(cluster.run_until([&] { return joins == follower; }, 5s));
  EXPECT_FALSE(cluster.has_data(follower));
}

// Otherwise the node could vote twice in a term, which no cluster survives.
TEST_F(VolumeSnapshot, LacksTheNewestVote_IsNotRestored) {
  cluster.crash(cluster.leader(), false);
  ASSERT_TRUE(cluster.run_until([&] { return bool(cluster.leader()); }, 5s));
  EXPECT_FALSE(cluster.put_disks_back({follower}));
}

// A cluster of three nodes that compare their states after each log entry.
class DamagedState : public testing::Test {
 protected:
  DamagedState() {
    cluster.on_must_join([this](NodeId node) { joins = node; });
    cluster.start_all();
    EXPECT_TRUE(cluster.run_until([this] { return bool(cluster.leader()) && compares(); }, 5s));
    cluster.run_for(1s);
  }
  static ClusterOptions options() {
    replica::Config config;
    config.limits.checkpoint_interval = 1;
    return kv_cluster(3, 1, 0, config);
  }
  replica::Replica& replica(NodeId node) {
    return cluster.process(node).program()->node()->replica();
  }
  bool compares() {
    return std::ranges::all_of(cluster.nodes(), [this](NodeId node) {
      return replica(node).machine().rules() == kv::kRules;
    });
  }
  // All other nodes tell this one that they have another state.
  void damage(NodeId node) {
    cluster.expect_damage(node);
    cluster.process(node).input([this, node](Program& program) {
      for (const NodeId other : cluster.others(node)) {
        program.receive(other, wire::Report{.digests = {{program.applied_index(), 1}}});
      }
    });
  }

  Cluster cluster{options()};
  NodeId joins;
};

TEST_F(DamagedState, NodeSetsItsDataAside) {
  const NodeId leader = cluster.leader();
  damage(leader);
  EXPECT_TRUE(cluster.run_until([&] { return joins == leader; }, 1s));
}

// Kills: a damaged node leaves although another one is down. The cluster then has no majority.
TEST_F(DamagedState, ClusterNeedsTheNode_ItStaysUntilTheOthersAreAMajority) {
  const std::vector<NodeId> followers = cluster.others(cluster.leader());
  cluster.crash(followers[0], false);
  damage(followers[1]);
  cluster.run_for(2s);
  ASSERT_TRUE(cluster.is_up(followers[1]));
  EXPECT_FALSE(replica(followers[1]).state_check().healthy_nodes().empty());
  cluster.start(followers[0]);
  EXPECT_TRUE(cluster.run_until([&] { return joins == followers[1]; }, 5s));
}

// Three nodes that were restored from a backup.
class Birth : public testing::Test {
 protected:
  Birth() {
    cluster.on_must_join([this](NodeId node) {
      operators.join(node, request(MemberRequest::Kind::kPromote, node));
    });
  }
  static ClusterOptions restored() {
    ClusterOptions options = kv_cluster(3, 1);
    options.restored = true;
    return options;
  }
  std::uint64_t clusters_begun() const {
    return cluster.counters().counts().at("log: a new cluster begins: ");
  }
  bool begins() {
    return cluster.run_until([&] { return cluster.monitor().has_cluster(); }, 10s);
  }
  bool all_nodes_become_voters() {
    const auto is_voter = [&](NodeId node) {
      return cluster.is_up(node) && cluster.has_data(node) && cluster.membership().is_voter(node);
    };
    return cluster.run_until(
        [&] {
          return operators.is_idle() && std::ranges::all_of(cluster.nodes(), is_voter) &&
                 cluster.has_converged();
        },
        20s);
  }

  // Writes a key at this node, and returns its revision; zero if that fails.
  std::int64_t revision_of_a_write(NodeId node) {
    std::optional<std::int64_t> revision;
    Conversation conversation(cluster, 1, node);
    conversation.ask({{"SET", "k", "v"}, {"REVISION", "k"}}, [&](std::optional<resp::Value> reply) {
      const auto* number = reply ? std::get_if<std::int64_t>(&reply->value) : nullptr;
      revision = number == nullptr ? 0 : *number;
    });
    EXPECT_TRUE(cluster.run_until([&] { return revision.has_value(); }, 20s));
    return revision.value_or(0);
  }

  static constexpr std::int64_t kAboveTheBackup = std::int64_t{1} << 40;
  Counters counters;
  Cluster cluster{restored()};
  Operator operators{cluster, Rng(1), counters};
};

TEST_F(Birth, LinkIsCut_TwoClustersBeginAndOneRemains) {
  cluster.network().cut_both(NodeId(1), NodeId(2));
  cluster.start_all();
  ASSERT_TRUE(begins());
  EXPECT_EQ(clusters_begun(), 2u);
  cluster.heal();
  EXPECT_TRUE(all_nodes_become_voters());
}

TEST_F(Birth, FirstNodeDiesWithTheOnlyEntry_JoinsTheClusterOfTheOthers) {
  cluster.start_all();
  const auto has_begun = [&] {
    return cluster.process(NodeId(1)).program()->core().durable_index() == Index(2);
  };
  ASSERT_TRUE(cluster.run_until(has_begun, 1s));
  cluster.crash(NodeId(1), false);
  ASSERT_TRUE(begins());
  EXPECT_EQ(clusters_begun(), 2u);
  cluster.start(NodeId(1));
  EXPECT_TRUE(all_nodes_become_voters());
}

// The backup has the first rules, and the absent node keeps the leader from raising them to the
// newest.
TEST_F(Birth, NodeIsAbsent_FirstWriteHasARevisionAboveAllEarlierOnes) {
  cluster.start(NodeId(1));
  cluster.start(NodeId(2));
  ASSERT_TRUE(begins());
  EXPECT_GT(revision_of_a_write(NodeId(2)), kAboveTheBackup);
}

TEST_F(Birth, FirstLeaderDiesAtOnce_NextOneRaisesTheRevisions) {
  cluster.start_all();
  ASSERT_TRUE(cluster.run_until([&] { return bool(cluster.leader()); }, 10s));
  const NodeId first = cluster.leader();
  cluster.crash(first, true);
  EXPECT_GT(revision_of_a_write(cluster.others(first).front()), kAboveTheBackup);
}

TEST_F(Birth, NodeRunsTheLastRelease_TheRulesStayAndTheRevisionsRise) {
  cluster.process(NodeId(3)).set_known_rules(kOldestServedRules);
  cluster.start_all();
  ASSERT_TRUE(begins());
  EXPECT_GT(revision_of_a_write(NodeId(3)), kAboveTheBackup);
  EXPECT_EQ(cluster.newest_state()->rules(), kOldestServedRules);
}

TEST_F(Birth, NodeRunsAnOlderRelease_IsLeftOutUntilItIsUpgraded) {
  cluster.process(NodeId(3)).set_known_rules(kOldestServedRules - 1);
  cluster.start_all();
  ASSERT_TRUE(begins());
  EXPECT_GT(revision_of_a_write(NodeId(2)), kAboveTheBackup);
  const raft::Membership members = cluster.membership();
  EXPECT_EQ(members.find(NodeId(3))->directory, raft::kAbsentDirectory);
  cluster.crash(NodeId(3), false);
  cluster.process(NodeId(3)).set_known_rules(kv::kRules);
  cluster.start(NodeId(3));
  EXPECT_TRUE(all_nodes_become_voters());
}

// When a process is killed, the kernel closes its connections, so the peers notice at once. When a
// machine loses power, they have to wait for a timeout.
TEST(LostLeader, IsReplacedSoonerAfterAKill) {
  const auto time_without_leader = [](std::uint64_t seed, bool power_lost) {
    Cluster cluster(kv_cluster(3, seed));
    cluster.start_all();
    EXPECT_TRUE(cluster.run_until([&] { return cluster.has_converged(); }, 5s));
    cluster.run_for(1s);
    cluster.crash(cluster.leader(), power_lost);
    const Instant since = cluster.now();
    EXPECT_TRUE(cluster.run_until([&] { return bool(cluster.leader()); }, 5s));
    return cluster.now() - since;
  };
  const Duration timeout = raft::Config().election_timeout_min;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    EXPECT_LT(time_without_leader(seed, false), timeout / 2);
    EXPECT_GE(time_without_leader(seed, true), timeout / 2);
  }
}

TEST(GrownCluster, FirstNodeWithAnEmptyDiskAndItsFirstOptions_BeginsNoSecondCluster) {
  const ClusterOptions options = kv_cluster(1, 1, 2);
  Counters counters;
  Cluster cluster(options);
  Operator operators(cluster, Rng(1), counters);
  const auto join = [&](NodeId id) {
    operators.join(id, request(MemberRequest::Kind::kPromote, id));
  };
  cluster.on_must_join(join);
  cluster.start_all();
  join(NodeId(2));
  join(NodeId(3));
  ASSERT_TRUE(
      cluster.run_until([&] { return operators.is_idle() && cluster.has_converged(); }, 20s));
  cluster.lose_data(NodeId(1));
  cluster.run_for(10s);
  cluster.process(NodeId(1)).start(options.start, 1);
  EXPECT_TRUE(cluster.run_until(
      [&] { return cluster.has_data(NodeId(1)) && cluster.has_converged(); }, 20s));
}

// Three nodes with the settings that they have in Kubernetes.
class Pods : public testing::Test {
 protected:
  static ClusterOptions pod_options() {
    ClusterOptions options = kv_cluster(3, 1);
    options.start = start_node([](NodeId) {
      node::Options command_line;
      command_line.auto_join = command_line.stop_keeps_quorum = true;
      for (const NodeId id : {NodeId(1), NodeId(2), NodeId(3)}) {
        command_line.cluster.emplace(id, address_of(id));
      }
      return command_line;
    });
    return options;
  }
  Pods() {
    cluster.start_all();
    const auto serves = [&](NodeId id) {
      return cluster.is_up(id) && cluster.process(id).program()->node()->replica().is_current();
    };
    EXPECT_TRUE(
        cluster.run_until([&] { return std::ranges::all_of(cluster.nodes(), serves); }, 5s));
  }
  void terminate(NodeId id) {
    cluster.process(id).input([](Program& program) { program.node()->stop("SIGTERM"); });
  }
  bool ends(NodeId id) {
    return cluster.run_until([&] { return !cluster.is_up(id); }, 15s);
  }
  void remove(NodeId id) {
    operators.ask(request(MemberRequest::Kind::kRemove, id), Instant::max());
    ASSERT_TRUE(cluster.run_until([&] { return operators.is_idle(); }, 10s));
  }

  Counters counters;
  Cluster cluster{pod_options()};
  Operator operators{cluster, Rng(1), counters};
};

TEST_F(Pods, AnotherVoterIsDown_StopWaitsUntilItIsBack) {
  cluster.crash(NodeId(1), false);
  terminate(NodeId(3));
  EXPECT_FALSE(ends(NodeId(3)));
  cluster.start(NodeId(1));
  EXPECT_TRUE(ends(NodeId(3)));
}

TEST_F(Pods, TwoAreStoppedAtOnce_OneWaitsUntilAllStop) {
  terminate(NodeId(2));
  terminate(NodeId(3));
  EXPECT_TRUE(ends(NodeId(3)));
  EXPECT_FALSE(ends(NodeId(2)));
  terminate(NodeId(1));
  EXPECT_TRUE(ends(NodeId(1)) && ends(NodeId(2)));
}

TEST_F(Pods, RemovedNode_JoinsOnlyAtItsNextStart) {
  const NodeId removed = cluster.leader();
  std::vector<NodeId> joining;
  cluster.on_must_join([&](NodeId id) { joining.push_back(id); });
  remove(removed);
  EXPECT_TRUE(ends(removed));
  EXPECT_TRUE(joining.empty());
  cluster.start(removed);
  EXPECT_TRUE(ends(removed));
  EXPECT_EQ(joining, std::vector{removed});
}

}  // namespace
}  // namespace holdfast::sim
