#include "node/lifecycle/bootstrap.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

using testing::ElementsAre;

const std::map<NodeId, Address> kNodes{
    {NodeId(1), {"a", 1}}, {NodeId(2), {"b", 2}}, {NodeId(3), {"c", 3}}};

// The hellos of these nodes. Those in `restored` have the data of a backup.
Bootstrap bootstrap(std::initializer_list<std::uint64_t> present,
                    std::initializer_list<std::uint64_t> restored = {}) {
  std::map<NodeId, wire::Hello> hellos;
  for (const std::uint64_t id : present) {
    wire::Hello& hello = hellos[NodeId(id)];
    hello.directory = 100 + id;
    hello.peer_address = "told:" + std::to_string(id);
  }
  for (const std::uint64_t id : restored) hellos.at(NodeId(id)).backup = 4711;
  return {kNodes, std::move(hellos)};
}

TEST(Bootstrap, EmptyNodes_MustAllBeConnected) {
  EXPECT_TRUE(bootstrap({1, 2, 3}).is_complete());
  EXPECT_FALSE(bootstrap({1, 3}).is_complete());
  EXPECT_FALSE(bootstrap({1, 3}).has_restored_majority());
  EXPECT_THAT(bootstrap({1, 3}).missing(), ElementsAre(NodeId(2)));
}

TEST(Bootstrap, RestoredNodes_NeedAMajority) {
  EXPECT_TRUE(bootstrap({2, 3}, {2, 3}).has_restored_majority());
  EXPECT_FALSE(bootstrap({2, 3}, {2}).has_restored_majority());
}

TEST(Bootstrap, Founder_IsTheFirstThatHasData) {
  EXPECT_EQ(bootstrap({1, 2, 3}).founder(), NodeId(1));
  EXPECT_EQ(bootstrap({1, 2, 3}, {2, 3}).founder(), NodeId(2));
}

TEST(Bootstrap, Membership_HasTheFoldersOfThoseThatArePresent) {
  const raft::Membership membership = bootstrap({1, 2}, {1, 2}).membership(77);
  EXPECT_EQ(membership.cluster, 77u);
  EXPECT_EQ(to_string(membership), "1=told:1,2=told:2,3=c:3");
  EXPECT_EQ(membership.find(NodeId(2))->directory, 102u);
  EXPECT_EQ(membership.find(NodeId(3))->directory, raft::kAbsentDirectory);
}

}  // namespace
}  // namespace holdfast::node
