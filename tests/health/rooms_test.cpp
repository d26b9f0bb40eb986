#include "health/rooms.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "health/checks.hpp"
#include "health/verdict.hpp"

namespace holdfast::health {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::IsEmpty;

// Three voters whose data takes half of their room.
class MemberRooms : public testing::Test {
 protected:
  static constexpr std::uint64_t kGb = 1 << 30;

  MemberRooms() {
    Facts facts{.uptime_seconds = 100};
    facts.raft.has_majority = facts.raft.is_caught_up = true;
    facts.memory = {.max_bytes = 32 * kGb, .limit_bytes = 32 * kGb};
    facts.tiering = {.is_on = true,
                     .data_bytes = 40 * kGb,
                     .data_bytes_max = 80 * kGb,
                     .room = {80 * kGb, 80 * kGb},
                     .limiting_node = NodeId(2)};
    for (std::uint64_t id = 1; id <= 3; ++id) {
      view_.members.push_back({.id = NodeId(id),
                               .address = "n" + std::to_string(id) + ":1",
                               .is_up = true,
                               .facts = facts});
    }
  }

  Facts& facts(std::size_t node) { return *view_.members.at(node - 1).facts; }
  std::vector<Problem> problems() const {
    return judge(decode_view(encode(view_)).value()).problems;
  }
  Problem only_problem() const {
    const std::vector<Problem> all = problems();
    EXPECT_EQ(all.size(), 1U);
    return all.at(0);
  }
  std::string obstacle(const TieringNeeds& needs) {
    for (Member& member : view_.members) {
      member.facts->tiering.is_on = false;
      member.facts->tiering.needs = needs;
    }
    return obstacle_to_tiering(view_).value_or(TieringObstacle()).text;
  }

  View view_{.observer = NodeId(1), .cluster = 7};
};

TEST_F(MemberRooms, OtherFilesGrowAtOneVoter_AWarningAndThenCritical) {
  facts(3).tiering.room.shared_disk_bytes = 50 * kGb;
  EXPECT_THAT(problems(), IsEmpty());
  facts(3).tiering.room.shared_disk_bytes = 42 * kGb;
  EXPECT_EQ(only_problem().severity, Problem::Severity::kWarning);
  facts(3).tiering.room.shared_disk_bytes = 39 * kGb;
  EXPECT_EQ(only_problem().severity, Problem::Severity::kCritical);
  EXPECT_EQ(only_problem().node, NodeId(3));
  EXPECT_THAT(only_problem().text, HasSubstr("39 GiB beside the files of other programs"));
}

TEST_F(MemberRooms, FolderOfARepairTakesTheSpace_ItIsNamedAndNoOtherProgram) {
  facts(3).tiering.room.shared_disk_bytes = 39 * kGb;
  facts(3).disk = {.set_aside = "damaged-1", .set_aside_bytes = 50 * kGb};
  EXPECT_THAT(only_problem().advice, HasSubstr("50 GiB of old data aside, in damaged-1"));
  EXPECT_FALSE(only_problem().text.contains("programs"));
}

TEST_F(MemberRooms, DataNearsTheLimit_OneProblemNamesTheNodeAndTheCause) {
  facts(1).tiering.data_bytes = 75 * kGb;
  EXPECT_EQ(only_problem().node, NodeId(2));
  EXPECT_THAT(only_problem().text, HasSubstr("node 2 has the smallest disk"));
  facts(1).tiering.is_limit_shared = true;
  EXPECT_THAT(only_problem().text, HasSubstr("other programs take space on the disk of node 2"));
}

TEST_F(MemberRooms, FullCacheOnDisksThatDifferALittle_HasNoProblem) {
  facts(1).tiering.data_bytes = facts(1).memory.evictable_bytes = 70 * kGb;
  facts(3).tiering.room.shared_disk_bytes = 76 * kGb;
  EXPECT_THAT(problems(), IsEmpty());
}

TEST_F(MemberRooms, LearnerIsTooSmall_ItIsNotCalledBehind) {
  view_.members[2].votes = view_.members[2].voted = false;
  facts(3).raft.is_caught_up = false;
  facts(1).tiering.unfit_learners["3"] = "its memory is too small";
  EXPECT_EQ(only_problem().text, "Node 3 stays a learner, because its memory is too small.");
}

TEST_F(MemberRooms, DamagedValues_TheRemedyDependsOnPeers) {
  facts(1).tiering.damaged_keys = 5;
  EXPECT_THAT(only_problem().advice, HasSubstr("from the other members"));
  view_.members.resize(1);
  EXPECT_THAT(only_problem().advice, HasSubstr("Restore a backup"));
  facts(1).tiering.halted_at = 9;
  facts(1).raft.is_caught_up = false;
  EXPECT_THAT(only_problem().advice, HasSubstr("--skip-damaged"));
  EXPECT_TRUE(judge(view_).serves) << "its other keys are readable";
}

TEST_F(MemberRooms, TurningOn_ACacheNeedsMoreHeadroomThanAnotherStore) {
  EXPECT_EQ(obstacle({28 * kGb, 80 * kGb, false}), "");
  EXPECT_EQ(obstacle({26 * kGb, 70 * kGb, true}), "");
  EXPECT_THAT(obstacle({29 * kGb, kGb, false}),
              AllOf(HasSubstr("memory of node 1"), HasSubstr("OOM")));
  EXPECT_THAT(obstacle({27 * kGb, kGb, true}),
              AllOf(HasSubstr("memory of node 1"), HasSubstr("evicted")));
  EXPECT_THAT(obstacle({kGb, 81 * kGb, false}),
              AllOf(HasSubstr("disk of node 1"), HasSubstr("OOM")));
  EXPECT_THAT(obstacle({kGb, 71 * kGb, true}),
              AllOf(HasSubstr("disk of node 1"), HasSubstr("evicted")));
}

TEST_F(MemberRooms, TurningOn_MembersThatAreDownAndOtherShardsCount) {
  view_.members[2].is_up = false;
  EXPECT_EQ(obstacle({}), "");
  facts(3).memory = {};
  EXPECT_THAT(obstacle({}), HasSubstr("node 3 has no limit of memory"));
  view_.members[2].facts.reset();
  EXPECT_FALSE(obstacle_to_tiering(view_).value().is_certain);
  const ShardHealth shard{
      .shard = 2, .nodes = {{.id = NodeId(1)}}, .tiering_obstacle = "it is full"};
  view_.other_shards = {decode_shard_health(encode(shard)).value()};
  EXPECT_EQ(obstacle_to_tiering(view_).value().text, "in shard 2, it is full");
}

}  // namespace
}  // namespace holdfast::health
