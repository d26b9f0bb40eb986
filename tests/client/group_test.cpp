#include "client/group.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace holdfast::client {
namespace {

using Verdict = Group::Verdict;

const Address kFirst{"given", 1};
const Address kSecond{"given", 2};
const Address kLearned{"advertised", 3};

NodeStatus fields_of(const std::vector<std::string>& words) {
  resp::Value::Array pairs;
  for (const std::string& word : words) pairs.items.push_back({resp::Value::Bulk{word}});
  return NodeStatus::of_pairs({pairs});
}

// The statuses of node 1, a follower, and of its leader, node 3.
const NodeStatus kFollower =
    fields_of({"id", "1", "role", "follower", "leader", "3", "leader_address", "advertised:3"});
const NodeStatus kLeader = fields_of({"id", "3", "role", "leader", "leader", "3"});

Group group_that_met_the_follower(GroupOptions options = {}) {
  Group group({kFirst, kSecond}, options);
  group.admit(kFirst, 7);
  group.learn_status(kFirst, kFollower);
  return group;
}

TEST(Group, FirstAnswer_PinsTheCluster) {
  Group group({kFirst, kSecond});
  EXPECT_EQ(group.admit(kFirst, 0), Verdict::kUnborn);
  EXPECT_EQ(group.admit(kSecond, 7), Verdict::kMember);
  EXPECT_EQ(group.admit(kFirst, 8), Verdict::kForeign);
  EXPECT_EQ(group.admit(kLearned, 8), Verdict::kForeign);
  EXPECT_EQ(group.admit(kLearned, 7), Verdict::kMember);
}

TEST(Group, AnswerAtALearnedAddress_PinsNoCluster) {
  Group group({kFirst});
  EXPECT_EQ(group.admit(kLearned, 8), Verdict::kUnproven);
  EXPECT_EQ(group.cluster(), 0U);
}

TEST(Group, LeaderIsWanted_GoesWhereTheFollowerSays) {
  Group group = group_that_met_the_follower();
  EXPECT_FALSE(group.accepts(Choice::kLeader, kFollower));
  EXPECT_EQ(group.target(), kLearned);
  EXPECT_TRUE(group.accepts(Choice::kLeader, kLeader));
}

TEST(Group, LeaderCanNotBeReached_AFollowerServesInTheSameRound) {
  Group group = group_that_met_the_follower();
  EXPECT_FALSE(group.accepts(Choice::kLeaderFirst, kFollower));
  EXPECT_FALSE(group.failed("no route"));
  EXPECT_FALSE(group.failed("no route"));
  EXPECT_EQ(group.target(), kFirst);
  EXPECT_TRUE(group.accepts(Choice::kLeaderFirst, kFollower));
}

TEST(Group, FollowerIsWanted_TheLeaderComesLast) {
  Group group({kFirst, kSecond});
  EXPECT_FALSE(group.accepts(Choice::kFollowerFirst, kLeader));
  EXPECT_EQ(group.target(), kSecond);
  EXPECT_FALSE(group.failed("down"));
  EXPECT_EQ(group.target(), kFirst);
  EXPECT_TRUE(group.accepts(Choice::kFollowerFirst, kLeader));
  EXPECT_TRUE(group.failed("full"));
  EXPECT_EQ(group.reasons(), "given:1: full; given:2: down");
}

TEST(Group, MemberWasRemoved_ItsAddressIsForgotten) {
  Group group = group_that_met_the_follower();
  group.learn_members(std::vector{fields_of({"id", "4", "client_address", "new:4"})});
  EXPECT_EQ(group.addresses(), (std::vector<Address>{kFirst, kSecond, {"new", 4}}));
  EXPECT_EQ(group.address_of(1), kFirst);
}

TEST(Group, OtherClusterAtAllGivenAddresses_IsGoneButStaysPinned) {
  Group group({kFirst, kSecond});
  group.pin(7);
  for (const Address& address : {kFirst, kSecond}) {
    EXPECT_FALSE(group.is_gone());
    group.admit(address, 8);
    group.failed("foreign");
  }
  EXPECT_TRUE(group.is_gone());
  EXPECT_EQ(group.cluster(), 7U);
}

TEST(Group, OneAddressIsReused_NoRestoreIsAssumedWhileAMemberAnswers) {
  Group group({kFirst, kSecond}, {.follows_restore = true});
  for (int round = 0; round < 3; ++round) {
    group.admit(kFirst, 7);
    group.failed("CLUSTERDOWN");
    EXPECT_EQ(group.admit(kSecond, 8), Verdict::kForeign);
    EXPECT_TRUE(group.failed("foreign"));
  }
}

TEST(Group, OneAddressIsReusedDuringAnOutage_ItIsAcceptedOnlyAfterManyRounds) {
  Group group({kFirst, kSecond}, {.follows_restore = true});
  group.pin(7);
  int rounds = 0;
  for (; rounds < 100 && !group.failed("down") && group.admit(kSecond, 8) == Verdict::kForeign;
       ++rounds) {
    group.failed("foreign");
  }
  EXPECT_EQ(rounds, 40);
  EXPECT_EQ(group.cluster(), 8U);
}

TEST(Group, RefusalAfterALostReply_TheOutcomeStaysUnknown) {
  Group group({kFirst});
  group.sent();
  group.answered(resp::row_of(resp::ErrorCode::kClusterDown));
  EXPECT_FALSE(group.may_be_executed());
  group.sent();
  group.sent();
  group.answered(resp::row_of(resp::ErrorCode::kClusterDown));
  EXPECT_TRUE(group.may_be_executed());
}

}  // namespace
}  // namespace holdfast::client
