#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replica/test_cluster.hpp"

namespace holdfast::replica {
namespace {

using storage::DiskRoom;
using testing::HasSubstr;

std::string refusal_text(const kv::Reply& reply) {
  const auto* error = std::get_if<kv::Reply::Error>(&reply.value);
  return error == nullptr ? "" : error->text;
}

// A cluster with some keys, whose nodes are named by their distance from the first leader.
struct DiskTrial {
  explicit DiskTrial(std::size_t nodes) : size(nodes), cluster(nodes), leader(cluster.elect()) {
    for (std::uint64_t id = 1; id <= size; ++id) cluster.at(id).set_known_rules(kv::kRules);
    cluster.await(cluster.write(leader, {"RPUSH", "jobs", "a", "b"}));
    cluster.await(cluster.write(leader, {"SET", "due", "v", "PX", "1000"}));
    cluster.run_for(300);
  }

  std::uint64_t node(std::size_t place) const { return (leader - 1 + place) % size + 1; }

  // Each node has a letter: x for lost files, f for a full disk, r for a full disk with a reserve,
  // d for down, and a dot for none of these.
  void strike(std::string_view mix) {
    for (std::size_t place = 0; place < size; ++place) {
      if (mix[place] == 'x') cluster.set_disk_room(node(place), DiskRoom::kLost);
      if (mix[place] == 'f') cluster.set_disk_room(node(place), DiskRoom::kNone);
      if (mix[place] == 'r') cluster.set_disk_room(node(place), DiskRoom::kReserve);
      if (mix[place] == 'd') crash(node(place));
    }
  }

  void crash(std::uint64_t victim) {
    cluster.crash(victim);
    for (std::uint64_t id = 1; id <= size; ++id) {
      if (cluster.is_up(id))
        cluster.at(id).set_peer_hints({.behind = {}, .down = {NodeId(victim)}});
    }
  }

  std::size_t size;
  TestCluster cluster;
  std::uint64_t leader;
};

class NoQuorumCanWrite : public testing::TestWithParam<std::string> {
 protected:
  NoQuorumCanWrite() {
    under_way = cluster.write(trial.leader, {"LPOP", "jobs"});
    cluster.step();
    trial.strike(mix);
    cluster.run_for(13'000);
  }

  const std::string mix = GetParam();
  DiskTrial trial{mix.size()};
  TestCluster& cluster = trial.cluster;
  std::uint64_t under_way = 0;
};

TEST_P(NoQuorumCanWrite, WriteIsUnderWay_LeaderStaysAndAllNodesAnswerReads) {
  EXPECT_THAT(refusal_text(cluster.await(under_way)), HasSubstr("UNKNOWN"));
  ASSERT_EQ(cluster.leader(), trial.leader);
  EXPECT_FALSE(cluster.at(trial.leader).elections().transfer_leadership(cluster.now()));
  for (std::uint64_t id = 1; id <= mix.size(); ++id) {
    if (!cluster.is_up(id)) continue;
    EXPECT_EQ(cluster.await(cluster.read(id, {"LLEN", "jobs"}), 100), kv::Reply::integer(2));
    EXPECT_EQ(cluster.await(cluster.read(id, {"GET", "due"}), 100), kv::Reply::bulk("v"));
    EXPECT_EQ(cluster.at(id).disks().read_refusal(), "");
  }
}

TEST_P(NoQuorumCanWrite, Delete_IsRefusedWithItsCausesUntilTheyEnd) {
  for (std::size_t place = 0; place < mix.size(); ++place) {
    if (mix[place] == 'd') continue;
    const std::string refusal =
        refusal_text(cluster.await(cluster.write(trial.node(place), {"DEL", "jobs"}), 1));
    const std::string causes = mix[place] == '.' ? mix : mix.substr(place, 1);
    EXPECT_EQ(refusal.contains("are gone"), causes.contains('x')) << refusal;
    EXPECT_EQ(refusal.contains("full"), causes.contains('f')) << refusal;
    EXPECT_EQ(refusal.contains("is down"), causes.contains('d')) << refusal;
  }
  for (std::uint64_t id = 1; id <= mix.size(); ++id) {
    if (cluster.is_up(id)) cluster.free_disk(id);
  }
  cluster.run_for(100);
  EXPECT_EQ(cluster.await(cluster.write(trial.leader, {"DEL", "jobs"})), kv::Reply::integer(1));
}

INSTANTIATE_TEST_SUITE_P(Mix, NoQuorumCanWrite,
                         testing::Values("x", ".x", ".xx", "xx.", "xxx", ".xf", ".xd", "x.d", ".ff",
                                         "fff", "..xxx", "xxx..", "..xxd"));

TEST(LostFiles, OnlyTheLeaderIsCutOffFromAVoter_AnotherNodeLeadsAndWritesGoOn) {
  DiskTrial trial(3);
  TestCluster& cluster = trial.cluster;
  cluster.apart = {trial.leader, trial.node(2)};
  cluster.run_for(2000);
  trial.strike("x..");
  ASSERT_TRUE(cluster.run_until([&] { return cluster.at(trial.node(1)).core().is_leader(); }));
  EXPECT_EQ(cluster.await(cluster.write(trial.node(1), {"LPOP", "jobs"})), kv::Reply::bulk("a"));
}

TEST(LostFiles, OthersHaveAReserve_DeletesGoOn) {
  DiskTrial trial(3);
  trial.strike("xr.");
  TestCluster& cluster = trial.cluster;
  ASSERT_TRUE(cluster.run_until([&] { return cluster.leader() == trial.node(2); }));
  EXPECT_THAT(refusal_text(cluster.await(cluster.write(trial.node(2), {"SET", "k", "v"}))),
              testing::AllOf(HasSubstr("are gone"), HasSubstr("is full")));
  EXPECT_EQ(cluster.await(cluster.write(trial.node(2), {"LPOP", "jobs"})), kv::Reply::bulk("a"));
}

// Kills: the followers give each other pre-votes, and fall silent in a term that they can't store.
TEST(LostFiles, LeaderPauses_FollowersBeginNoTerm) {
  DiskTrial trial(3);
  trial.strike(".xx");
  const Term term = trial.cluster.at(trial.leader).status().term;
  trial.cluster.stall(trial.leader, 700);
  trial.cluster.run_for(3000);
  EXPECT_EQ(trial.cluster.leader(), trial.leader);
  EXPECT_EQ(trial.cluster.at(trial.node(1)).status().term, term);
}

TEST(LostFiles, WriteIsUnderWay_StaysInDoubt) {
  for (const std::string_view mix : {".xx", ".xd", ".ff"}) {
    DiskTrial trial(3);
    const auto write = trial.cluster.write(trial.leader, {"LPOP", "jobs"});
    trial.strike(mix);
    trial.cluster.await(write);
    EXPECT_TRUE(trial.cluster.at(trial.leader).backlog().has_writes_in_doubt()) << mix;
  }
}

TEST(ReadRefusal, FollowerCannotStoreACommittedEntry_IsKnownWithoutAReadAndEndsWithRoom) {
  DiskTrial trial(3);
  trial.strike(".f.");
  Replica& follower = trial.cluster.at(trial.node(1));
  EXPECT_EQ(follower.disks().read_refusal(), "");
  const wire::ServingState ahead{.applied = follower.status().last_index.next()};
  follower.receive(trial.cluster.now(), NodeId(trial.leader), wire::Report{.serving = ahead});
  EXPECT_THAT(follower.disks().read_refusal(), HasSubstr("lacks the newest writes"));
  trial.cluster.free_disk(trial.node(1));
  EXPECT_EQ(follower.disks().read_refusal(), "");
}

}  // namespace
}  // namespace holdfast::replica
