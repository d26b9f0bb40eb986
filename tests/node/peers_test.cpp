#include "node/core/peers.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

using testing::HasSubstr;

constexpr std::uint64_t kCluster = 77;
constexpr std::uint64_t kBackup = 88;

// The id of a node's first data folder.
std::uint64_t first_folder(std::uint64_t node) {
  return 100 + node;
}

Peers::Self self(std::uint64_t node) {
  Peers::Self self;
  self.id = NodeId(node);
  self.directory = first_folder(node);
  self.client_address = {"client", static_cast<std::uint16_t>(node)};
  self.peer_address = {"peer", static_cast<std::uint16_t>(node)};
  for (std::uint16_t id = 1; id <= 3; ++id) self.cluster[NodeId(id)] = {"peer", id};
  self.first_nodes = "1 2 3";
  return self;
}

raft::Membership three(std::uint64_t cluster = kCluster) {
  raft::Membership membership{.members = {}, .cluster = cluster};
  for (std::uint64_t id = 1; id <= 3; ++id) {
    membership.members.push_back(
        {.id = NodeId(id), .address = "peer:" + std::to_string(id), .directory = first_folder(id)});
  }
  return membership;
}

// Node 2 is a member with this folder.
raft::Membership with_folder_of_2(std::uint64_t directory) {
  raft::Membership membership = three();
  membership.members[1].directory = directory;
  return membership;
}

Peers member(std::uint64_t node, const raft::Membership& membership = three(),
             Index index = Index(1)) {
  Peers peers(self(node));
  peers.set_members(membership, index);
  return peers;
}

Peers with(Peers::Self self, auto change) {
  change(self);
  return Peers(std::move(self));
}

// The hello of a node whose cluster has committed its first entry.
wire::Hello settled_hello(const Peers& from, std::uint64_t to) {
  wire::Hello hello = from.hello_to(NodeId(to), 0);
  hello.is_settled = true;
  return hello;
}

// Why node `id`, whose view is `peers`, refuses the other node's hello; empty if it accepts it.
std::string objection(const Peers& peers, std::uint64_t id, const Peers& other) {
  return peers.objection_to(other.hello_to(NodeId(id), 0), nullptr).value_or("");
}

TEST(Peers, FirstNodesOfOneCluster_AcceptEachOther) {
  EXPECT_EQ(objection(Peers(self(1)), 1, Peers(self(2))), "");
  const Peers other = with(self(2), [](auto& s) { s.first_nodes = "1 2"; });
  EXPECT_THAT(objection(Peers(self(1)), 1, other), HasSubstr("must be the same on all nodes"));
}

TEST(Peers, NodesRestoredFromTwoBackups_RefuseEachOther) {
  const Peers one = with(self(1), [](auto& s) { s.backup = kBackup; });
  const Peers two = with(self(2), [](auto& s) { s.backup = kBackup + 1; });
  EXPECT_THAT(objection(one, 1, two), HasSubstr("another backup"));
  EXPECT_EQ(objection(one, 1, Peers(self(2))), "") << "an empty node gets the data of node 1";
}

TEST(Peers, MembersOfOneCluster_AcceptEachOther) {
  EXPECT_EQ(objection(member(1), 1, member(2)), "");
  EXPECT_THAT(objection(member(1), 1, member(2, three(kCluster + 1))),
              HasSubstr("another cluster"));
}

// The first start after the cluster has begun: node 2 has no entry yet.
TEST(Peers, FirstNodeWithTheExpectedFolder_BelongsToTheCluster) {
  const Peers two(self(2));
  EXPECT_EQ(objection(member(1), 1, two), "");
  EXPECT_EQ(objection(two, 2, member(1)), "");
  EXPECT_FALSE(two.excludes_this_node(member(1).hello_to(NodeId(2), 0)));
}

TEST(Peers, NodeWithAnEmptyDisk_IsRefusedAndLearnsWhy) {
  const Peers two = with(self(2), [](auto& s) { s.directory = 999; });
  EXPECT_THAT(objection(member(1), 1, two), HasSubstr("its data was lost"));
  EXPECT_TRUE(two.excludes_this_node(member(1).hello_to(NodeId(2), 0)));
}

TEST(Peers, OldDiskThatComesBack_IsRefusedAndLearnsWhy) {
  const Peers one = member(1, with_folder_of_2(999), Index(50));
  const Peers old = member(2, three(), Index(1));
  EXPECT_THAT(objection(one, 1, old), HasSubstr("old data folder"));
  EXPECT_TRUE(old.excludes_this_node(one.hello_to(NodeId(2), 0)));
}

TEST(Peers, TwoNodesWithTheSameId_SecondIsRefusedUnlessItHasReplacedTheFirst) {
  const Peers first = with(self(2), [](auto& s) { s.peer_address.host = "elsewhere"; });
  const wire::Hello connected = first.hello_to(NodeId(1), 0);
  const wire::Hello second = member(2, with_folder_of_2(999)).hello_to(NodeId(1), 0);
  EXPECT_THAT(member(1).objection_to(second, &connected).value_or(""), HasSubstr("check its --id"));
  wire::Hello replacement = second;
  replacement.directory = 999;
  EXPECT_EQ(member(1, with_folder_of_2(999)).objection_to(replacement, &connected), std::nullopt);
}

// Node 1 has not received the entry by which node 2 was added again.
TEST(Peers, NodeAddedAfterThePeersNewestMembership_IsAccepted) {
  const auto added = [](auto& s) { s.directory = 999, s.added_at = Index(50); };
  const Peers joined = with(self(2), added);
  EXPECT_EQ(objection(member(1), 1, joined), "");
  EXPECT_THAT(objection(joined, 2, member(1)), HasSubstr("has not heard yet"));
  EXPECT_FALSE(joined.excludes_this_node(member(1).hello_to(NodeId(2), 0)));
  Peers synced = joined;
  synced.set_members(with_folder_of_2(999), Index(49));
  EXPECT_EQ(objection(synced, 2, member(1)), "");
}

TEST(Peers, NodeWhoseJoiningWasInterrupted_MustJoinAgain) {
  const Peers two = with(self(2), [](auto& s) { s.is_joining = true; });
  const Peers one = member(1, with_folder_of_2(first_folder(2)), Index(50));
  EXPECT_NE(objection(two, 2, one), "");
  EXPECT_TRUE(two.excludes_this_node(one.hello_to(NodeId(2), 0)));
}

TEST(Peers, RestoredNode_IgnoresAnExistingClusterUnlessItWasAbsentAtItsBeginning) {
  const Peers restored = with(self(2), [](auto& s) { s.directory = 999, s.backup = kBackup; });
  EXPECT_THAT(objection(restored, 2, member(1)), HasSubstr("exists already"));
  EXPECT_FALSE(restored.excludes_this_node(settled_hello(member(1), 2)));
  const Peers one = member(1, with_folder_of_2(raft::kAbsentDirectory));
  EXPECT_FALSE(restored.excludes_this_node(one.hello_to(NodeId(2), 0)))
      << "node 2 may be needed to begin another cluster";
  EXPECT_TRUE(restored.excludes_this_node(settled_hello(one, 2)));
}

// Node `node` after one of these nodes has begun this cluster. The others were absent.
Peers begun(std::uint64_t cluster, const std::set<std::uint64_t>& present, std::uint64_t node) {
  raft::Membership membership = three(cluster);
  for (raft::Member& member : membership.members) {
    if (!present.contains(member.id.value())) member.directory = raft::kAbsentDirectory;
  }
  return member(node, membership);
}

TEST(Peers, TwoClustersBegan_TheOneThatCanNotHaveAMajorityHasLost) {
  Peers two = begun(kCluster, {2, 3}, 2);
  const Peers three = begun(kCluster + 1, {1, 3}, 3);
  EXPECT_FALSE(two.has_lost_to(three.hello_to(NodeId(2), 0))) << "node 3 may still change sides";
  EXPECT_TRUE(two.has_lost_to(settled_hello(three, 2)));
}

// Node 1 began a cluster and died. It may have sent the first entry to one of the others.
TEST(Peers, ClusterBeganWithAllNodes_HasLostWhenAMajorityIsElsewhere) {
  Peers one = begun(kCluster, {1, 2, 3}, 1);
  const wire::Hello two = settled_hello(begun(kCluster + 1, {2, 3}, 2), 1);
  EXPECT_FALSE(one.has_lost_to(two));
  EXPECT_FALSE(one.has_lost_to(two)) << "it is still one node";
  EXPECT_TRUE(one.has_lost_to(settled_hello(begun(kCluster + 1, {2, 3}, 3), 1)));
}

// With its former folder, node 3 may have acknowledged writes of node 2's cluster.
TEST(Peers, OtherClusterHasANewFolder_ProvesNothing) {
  Peers two = begun(kCluster, {2, 3}, 2);
  wire::Hello three = settled_hello(begun(kCluster + 1, {1, 3}, 3), 2);
  three.directory = 999;
  EXPECT_FALSE(two.has_lost_to(three));
}

TEST(Peers, OtherClusterDoesNotExpectThisNode_ItStays) {
  Peers two = begun(kCluster, {2, 3}, 2);
  wire::Hello three = settled_hello(begun(kCluster + 1, {1, 3}, 3), 2);
  three.receiver_directory = 0;
  EXPECT_FALSE(two.has_lost_to(three)) << "node 2 was removed from it";
}

TEST(Peers, MessagesOfANodeWithAnotherFolder_DoNotCount) {
  Peers one(self(1));
  const Peers two(self(2));
  EXPECT_FALSE(one.accepts_messages_of(NodeId(2)));
  one.add(two.hello_to(NodeId(1), 0));
  one.set_members(with_folder_of_2(999), Index(1));
  EXPECT_FALSE(one.accepts_messages_of(NodeId(2))) << "it was accepted when no cluster existed";
  one.set_members(three(), Index(1));
  EXPECT_TRUE(one.accepts_messages_of(NodeId(2)));
}

// After a restore, two nodes that can't reach each other may begin a cluster each. Both of them
// reach this node, which then belongs to one of the clusters.
TEST(Peers, MessagesOfANodeThatBeganAnotherCluster_DoNotCount) {
  Peers one(self(1));
  one.add(member(2, three(kCluster + 1)).hello_to(NodeId(1), 0));
  EXPECT_TRUE(one.accepts_messages_of(NodeId(2)));
  one.set_members(three(), Index(1));
  EXPECT_FALSE(one.accepts_messages_of(NodeId(2)));
}

// Member `node`, which knows the rules up to version `rules`, and executes by version `in_force`.
Peers running(std::uint64_t node, std::uint32_t rules, std::uint32_t in_force) {
  Peers peers = with(self(node), [&](auto& s) { s.rules = rules; });
  peers.set_members(three(), Index(1));
  peers.set_rules_in_force(in_force);
  return peers;
}

TEST(Peers, VersionsThatKnowTheRulesInForce_AcceptEachOther) {
  EXPECT_EQ(objection(running(1, 2, 1), 1, running(2, 1, 1)), "");
  EXPECT_EQ(objection(running(2, 1, 1), 2, running(1, 2, 1)), "");
  EXPECT_EQ(objection(running(1, 2, 2), 1, running(2, 2, 1)), "") << "node 2 lags behind";
}

TEST(Peers, VersionThatIsTooOld_IsRefusedAndLearnsWhy) {
  const Peers upgraded = running(1, 2, 2);
  const Peers old = running(2, 1, 1);
  EXPECT_THAT(objection(upgraded, 1, old), HasSubstr("too old for this cluster: upgrade node 2"));
  EXPECT_THAT(objection(old, 2, upgraded), HasSubstr("upgrade this node"));
  EXPECT_TRUE(old.is_outdated_for(upgraded.hello_to(NodeId(2), 0)));
  EXPECT_FALSE(upgraded.is_outdated_for(old.hello_to(NodeId(1), 0)));
  // Another cluster may use what rules it likes.
  Peers stranger = running(1, 2, 2);
  stranger.set_members(three(kCluster + 1), Index(1));
  EXPECT_FALSE(old.is_outdated_for(stranger.hello_to(NodeId(2), 0)));
}

TEST(Peers, RulesThatAllMembersKnow_AreKnownWhileAllAreConnected) {
  Peers one = running(1, 2, 1);
  EXPECT_EQ(one.known_rules(), 0u);
  one.add(running(2, 2, 1).hello_to(NodeId(1), 0));
  EXPECT_EQ(one.known_rules(), 0u);
  one.add(running(3, 1, 1).hello_to(NodeId(1), 0));
  EXPECT_EQ(one.known_rules(), 1u);
  one.add(running(3, 2, 1).hello_to(NodeId(1), 0));
  EXPECT_EQ(one.known_rules(), 2u);
  one.lost(NodeId(2));
  EXPECT_EQ(one.known_rules(), 0u) << "node 2 may come back with an older version";
}

TEST(Peers, Addresses_AreTriedFromTheMostLikelyOne) {
  Peers one = with(self(1), [](auto& s) { s.cluster[NodeId(2)] = {"new", 2}; });
  one.set_members(three(), Index(1));
  wire::Hello hello = member(2).hello_to(NodeId(1), 0);
  hello.peer_address = "told:2";
  one.add(hello);
  EXPECT_THAT(one.addresses().at(NodeId(2)),
              testing::ElementsAre(Address{"peer", 2}, Address{"told", 2}, Address{"new", 2}));
}

// Kills: a first node that waits for ever, although the others have begun the cluster.
TEST(Peers, HelloFromBeforeTheClusterArrivesLate_IsIgnored) {
  Peers third(self(3));
  third.add(member(1).hello_to(NodeId(3), 1000));
  third.add(Peers(self(1)).hello_to(NodeId(3), 1000));
  EXPECT_TRUE(third.accepts_messages_of(NodeId(1)));
  third.add(Peers(self(1)).hello_to(NodeId(3), 2000));  // after a restart
  EXPECT_FALSE(third.accepts_messages_of(NodeId(1)));
}

// Kills: a copy of a cluster that connects to the original.
TEST(Peers, NodeWithANewAddress_LooksForTheOthersOnlyAtTheirNewOnes) {
  Peers one = with(self(1), [](auto& s) {
    for (auto& [id, address] : s.cluster) address.host = "new";
    s.peer_address.host = "new";
  });
  one.set_members(three(), Index(1));
  EXPECT_THAT(one.addresses().at(NodeId(2)), testing::ElementsAre(Address{"new", 2}));
}

TEST(Peers, UnknownMember_ProvesALossOfDataOnlyToTheOnlyVoter) {
  wire::Hello hello = member(4).hello_to(NodeId(1), 0);
  hello.added_at = Index(5);
  raft::Membership alone = three();
  alone.members.resize(1);
  EXPECT_TRUE(member(1, alone).has_forgotten_sender(hello));
  EXPECT_FALSE(member(1).has_forgotten_sender(hello)) << "the others may have added node 4";
  EXPECT_FALSE(member(1, alone, Index(6)).has_forgotten_sender(hello)) << "node 4 was removed";
  alone.members[0].directory = 1;
  EXPECT_FALSE(member(1, alone).has_forgotten_sender(hello))
      << "node 1 replays the log on a new disk";
}

// Node 1 was cut off as the leader of term 1, and appended entries up to a membership at index 30.
// Meanwhile node 2 lost its disk, and was added again at index 10, in term 2.
TEST(Peers, MembershipOfADeposedLeader_DoesNotExcludeANewFolder) {
  Peers one(self(1));
  one.set_members(three(), Index(30), Term(1));
  Peers two = with(self(2), [](auto& s) {
    s.directory = 202;
    s.added_at = Index(10);
    s.added_term = Term(2);
  });
  two.set_members(with_folder_of_2(202), Index(10), Term(2));
  EXPECT_EQ(objection(one, 1, two), "");
  EXPECT_EQ(objection(two, 2, one), "");
  one.set_members(with_folder_of_2(302), Index(30), Term(2));
  EXPECT_TRUE(two.excludes_this_node(one.hello_to(NodeId(2), 0)));
}

}  // namespace
}  // namespace holdfast::node
