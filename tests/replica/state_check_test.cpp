#include "replica/members/state_check.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::replica {
namespace {

using testing::HasSubstr;

constexpr std::uint64_t kGood = 11;
constexpr std::uint64_t kBad = 22;

raft::Membership voters(std::vector<NodeId> ids) {
  return raft::Membership::of(ids);
}

// Node 1 of a cluster.
class StateCheckTest : public testing::Test {
 protected:
  // Node `id` has this digest after log entry `index`. Returns the line for the operator, if any.
  std::string add(std::uint64_t id, std::uint64_t index, std::uint64_t digest) {
    check_.add(NodeId(id), {Index(index), digest}, membership_);
    return check_.step(now_, membership_).value_or("");
  }

  std::string wait_for_votes() {
    check_.step(now_, membership_);
    now_ += std::chrono::minutes(1);
    return check_.step(now_, membership_).value_or("");
  }

  // Both checks have applied the log up to entry 15, and exchange their complete reports.
  void exchange(NodeId id, StateCheck& other, std::uint64_t own_digest, std::uint64_t its_digest) {
    const wire::StateDigest own{Index(15), own_digest};
    const wire::StateDigest its{Index(15), its_digest};
    for (int round = 0; round < 2; ++round) {
      wire::Report sent{.serving = wire::ServingState()};
      wire::Report received = sent;
      check_.add_to(sent, own, true);
      other.receive(NodeId(1), sent, its, membership_);
      other.add_to(received, its, true);
      check_.receive(id, received, own, membership_);
    }
    other.step(now_, membership_);
    check_.step(now_, membership_);
  }

  void differ_from_node_2() {
    all_agree(5);
    add(1, 10, kGood);
    add(2, 10, kBad);
    wait_for_votes();
    ASSERT_TRUE(check_.may_be_wrong());
  }

  void all_agree(std::uint64_t index) {
    for (const std::uint64_t id : {1, 2, 3}) EXPECT_EQ(add(id, index, kGood), "");
  }

  Instant now_;
  StateCheck check_{NodeId(1)};
  raft::Membership membership_ = voters({NodeId(1), NodeId(2), NodeId(3)});
};

TEST_F(StateCheckTest, OwnStateDiffersFromAMajority_IsDamaged) {
  all_agree(5);
  add(2, 10, kGood);
  add(1, 10, kBad);
  EXPECT_FALSE(check_.is_damaged()) << "one other node has another state: either may be right";
  add(3, 10, kGood);
  EXPECT_TRUE(check_.is_damaged());
}

TEST_F(StateCheckTest, OtherNodeDiffersFromAMajority_IsNotThisNodesConcern) {
  EXPECT_EQ(add(1, 10, kGood) + add(2, 10, kBad) + add(3, 10, kGood), "");
  EXPECT_EQ(add(1, 20, kGood) + add(2, 20, kBad) + wait_for_votes(), "") << "it is outvoted";
  EXPECT_FALSE(check_.may_be_wrong());
}

TEST_F(StateCheckTest, NodeThatLagsBehind_IsComparedWhenItGetsThere) {
  for (const std::uint64_t index : {10, 20, 30}) {
    add(2, index, kGood + index);
    add(3, index, kGood + index);
  }
  for (const std::uint64_t index : {10, 20}) add(1, index, kGood + index);
  EXPECT_FALSE(check_.is_damaged());
  add(1, 30, kBad);
  EXPECT_TRUE(check_.is_damaged());
}

TEST_F(StateCheckTest, DigestsOfLearners_DecideNothing) {
  for (raft::Member& member : membership_.members) {
    member.votes = member.voted = member.id == NodeId(1);
  }
  add(1, 10, kGood);
  add(2, 10, kBad);
  add(3, 10, kBad);
  EXPECT_FALSE(check_.is_damaged());
}

TEST_F(StateCheckTest, NoMajorityDecides_NodeIsInDoubtAndOperatorIsToldOnce) {
  membership_ = voters({NodeId(1), NodeId(2)});
  EXPECT_EQ(add(1, 10, kGood) + add(2, 10, kBad), "");
  EXPECT_TRUE(check_.awaits_votes());
  EXPECT_THAT(wait_for_votes(), HasSubstr("differs from that of node 2, at log entry 10"));
  EXPECT_EQ(add(1, 20, kGood) + add(2, 20, kBad) + wait_for_votes(), "");
  EXPECT_TRUE(check_.may_be_wrong());
  EXPECT_FALSE(check_.is_damaged());
}

TEST_F(StateCheckTest, TieAtTheFirstCheckpoint_ThirdNodeDecidesAlsoAfterARestart) {
  add(1, 10, kBad);
  add(2, 10, kGood);
  wait_for_votes();
  check_ = StateCheck(NodeId(1), check_.take_changed_doubt().value(), Index(12));
  add(2, 10, kGood);
  add(3, 10, kGood);
  EXPECT_TRUE(check_.is_damaged());
}

TEST_F(StateCheckTest, OpponentLeavesTheCluster_DoubtEnds) {
  differ_from_node_2();
  ASSERT_TRUE(check_.take_changed_doubt().value());
  membership_ = voters({NodeId(1), NodeId(3)});
  wait_for_votes();
  EXPECT_FALSE(check_.may_be_wrong());
  EXPECT_FALSE(check_.take_changed_doubt().value()) << "the file is deleted";
}

TEST_F(StateCheckTest, NodeIsRestarted_DoubtLastsUntilTheOpponentHasTheSameState) {
  differ_from_node_2();
  check_ = StateCheck(NodeId(1), check_.take_changed_doubt().value(), Index(12));
  EXPECT_TRUE(check_.may_be_wrong());
  StateCheck opponent(NodeId(2));
  exchange(NodeId(2), opponent, kGood, kBad);
  EXPECT_TRUE(check_.may_be_wrong());
  EXPECT_TRUE(opponent.awaits_votes()) << "it has learned of the difference";

  check_ = StateCheck(NodeId(1), storage::Doubt{.since = Index(10), .opponents = {NodeId(2)}});
  opponent = StateCheck(NodeId(2));
  exchange(NodeId(2), opponent, kGood, kGood);
  EXPECT_FALSE(check_.may_be_wrong());
}

TEST_F(StateCheckTest, ThirdNodeHasItsOwnState_EndsTheDoubt) {
  differ_from_node_2();
  StateCheck third(NodeId(3));
  exchange(NodeId(3), third, kGood, kGood);
  EXPECT_FALSE(check_.may_be_wrong());
}

TEST_F(StateCheckTest, ThirdNodeCopiesTheStateOfThisOne_SharesTheDoubt) {
  differ_from_node_2();
  StateCheck third(NodeId(3));
  wire::Report report{.serving = wire::ServingState()};
  check_.add_to(report, {}, true);
  third.receive(NodeId(1), report, {}, membership_);
  third.begin_again(NodeId(1));
  exchange(NodeId(3), third, kGood, kGood);
  EXPECT_TRUE(check_.may_be_wrong());
  EXPECT_TRUE(third.awaits_votes());
}

// Node 3 was down, and then got its state from node 2, in a snapshot. So nodes 2 and 3 agree, but
// that does not prove that they are right.
TEST_F(StateCheckTest, MajorityThatFormsLater_DecidesNothing) {
  all_agree(5);
  EXPECT_EQ(add(1, 10, kGood) + add(2, 10, kBad), "");
  EXPECT_EQ(add(2, 20, kBad) + add(3, 20, kBad), "");
  add(1, 20, kGood);
  EXPECT_THAT(wait_for_votes(), HasSubstr("differs from that of node 2, 3, at log entry 10"));
  EXPECT_FALSE(check_.is_damaged());
}

// Node 3 was down, and then applies the entries that it lacks.
TEST_F(StateCheckTest, NodeThatCatchesUp_DecidesWhoIsRight) {
  all_agree(5);
  for (std::uint64_t index = 10; index < 200; index += 10) {
    add(2, index, kGood);
    add(1, index, kBad);
  }
  EXPECT_FALSE(check_.is_damaged());
  EXPECT_THAT(add(3, 10, kGood), HasSubstr("differs from that of a majority"));
  EXPECT_THAT(check_.healthy_nodes(), testing::ElementsAre(NodeId(2), NodeId(3)));
}

// After a restart, this node does not know whether the others have copied a damaged state.
TEST_F(StateCheckTest, NoMajorityHasEverAgreedWithThisNode_OperatorMustDecide) {
  EXPECT_EQ(add(2, 10, kBad) + add(3, 10, kBad) + add(1, 10, kGood), "");
  EXPECT_THAT(wait_for_votes(), HasSubstr("differs from that of node 2, 3, at log entry 10"));
  EXPECT_FALSE(check_.is_damaged());
}

TEST_F(StateCheckTest, MajorityAgreesWithThisNodeAgain_NextDifferenceCounts) {
  add(1, 10, kGood);
  add(2, 10, kBad);
  add(3, 10, kGood);
  add(2, 20, kGood);  // it has the data of the others now
  add(3, 20, kGood);
  add(1, 20, kBad);
  EXPECT_TRUE(check_.is_damaged());
}

TEST_F(StateCheckTest, StateReplacedByASnapshot_IsNotDamaged) {
  add(1, 10, kBad);
  add(2, 10, kGood);
  check_.begin_again(NodeId(2));
  add(3, 10, kGood);
  EXPECT_FALSE(check_.is_damaged());
}

}  // namespace
}  // namespace holdfast::replica
