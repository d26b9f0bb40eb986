#include "toolsim/workloads.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "sim/last_events.hpp"
#include "sim/swarm.hpp"

namespace holdfast::sim {
namespace {

// Runs the seeds, reports each violation as a test failure, and returns the counters.
Counters run_seeds(std::uint64_t first, std::uint64_t count,
                   const std::function<Plan(std::uint64_t)>& plan_of) {
  const auto report = [&](std::uint64_t seed, const std::string& violation) {
    const Plan plan = plan_of(seed);
    ADD_FAILURE() << "holdfast-lab sim --seed " << plan.seed << " --shards " << plan.shards
                  << " --workload "
                  << (plan.workloads.empty() ? kNoWorkload : plan.workloads[0].name) << ": "
                  << violation;
  };
  return swarm({.first_seed = first, .seeds = count, .plan_of = plan_of, .on_violation = report})
      .counters;
}

// Runs only the first ten seeds, so that it is fast even in a build without optimization.
class FirstSeeds : public testing::TestWithParam<int> {};

TEST_P(FirstSeeds, BreakNothing) {
  const Counters counters =
      run_seeds(GetParam(), 1, [](std::uint64_t n) { return plan_of_seed(n); });
  EXPECT_TRUE(counters.counts().contains("terms with a leader"));
}

INSTANTIATE_TEST_SUITE_P(Seed, FirstSeeds, testing::Range(1, 11),
                         testing::PrintToStringParamName());

// These are the first hundred even seeds, in parts that can run side by side.
class SeedsWithShards : public testing::TestWithParam<std::uint64_t> {};

TEST_P(SeedsWithShards, BreakNothing) {
  const Counters counters =
      run_seeds(GetParam(), 20, [](std::uint64_t n) { return plan_of_seed(2 * n); });
  EXPECT_EQ(counters.counts().at("runs with shards"), 20);
  EXPECT_GT(counters.counts().at("moves: done"), 40);
  EXPECT_GT(counters.counts().at("operations answered"), 500);
}

INSTANTIATE_TEST_SUITE_P(From, SeedsWithShards, testing::Values(1, 21, 41, 61, 81));

std::vector<std::string> names_of_workloads() {
  std::vector<std::string> names;
  for (const Workload* workload : all_workloads()) names.emplace_back(workload->name);
  return names;
}

class EachWorkload : public testing::TestWithParam<std::string> {};

TEST_P(EachWorkload, SameSeed_SameRunWithAndWithoutAnObserver) {
  const Plan plan = plan_of_seed(5, GetParam());
  LastEvents last;
  const RunResult seen = run(plan, &last);
  EXPECT_EQ(seen.violation, std::nullopt);
  EXPECT_EQ(seen.hash, run(plan).hash);
}

INSTANTIATE_TEST_SUITE_P(Of, EachWorkload, testing::ValuesIn(names_of_workloads()),
                         [](const auto& test) {
                           std::string name = test.param;
                           std::ranges::replace(name, '-', '_');
                           return name;
                         });

// These seeds found the following bugs:
// - A joining node rejected a new user's password.
// - A Clerk opened sessions that did not move with its slot.
// - A Clerk kept asking the removed members of a shard.
// - A read was retried after later writes whose outcome was unknown.
// - The log kept overtaking the snapshot of a slow follower.
// - An archiver logged in at a foreign cluster.
// - An archiver stopped without a base backup after a gap.
// - An archiver gave up on a store that was silent for seconds.
// - An abandoned write behind a read was executed after its slot had left a shard in outage.
TEST(SeedsWithTools, ThoseThatFoundBugs_BreakNothing) {
  for (const std::uint64_t seed :
       {257, 782, 954, 1012, 1396, 1442, 1716, 2552, 2662, 4522, 4538, 5864, 5904, 7664})
    EXPECT_EQ(run(plan_of_seed(seed)).violation, std::nullopt) << "seed " << seed;
}

// These seeds found the following bugs, in this order:
// - Two archivers gave a shard two logs.
// - An archiver took an interrupted write for a stored one.
// - A late log file of an overtaken archiver passed for damage.
// - A Clerk wrote to a slot in a session from before the slot's arrival.
// - An archiver stopped without its first base backup after a gap.
TEST(SeedsWithTools, ThoseThatFoundBugsInBuckets_BreakNothing) {
  for (const std::uint64_t seed : {10400158, 10400591, 10400788, 10401744, 10501300})
    EXPECT_EQ(run(plan_of_seed(seed, "bucket")).violation, std::nullopt) << "seed " << seed;
}

// In these seeds, an abandoned write waited for a move, and for a shard that was starting.
TEST(SeedsWithTools, ThoseThatFoundOldWrites_BreakNothing) {
  for (const std::uint64_t seed : {236, 382})
    EXPECT_EQ(run(plan_of_seed(seed, "retries")).violation, std::nullopt) << "seed " << seed;
}

// A node with damaged data set its log aside, although a suspect needed its vote.
TEST(SeedsWithTools, DamagedNodeBesideASuspect_TheClusterRecovers) {
  EXPECT_EQ(run(plan_of_seed(201, "unknown")).violation, std::nullopt);
}

TEST(SeedsWithSmallDisks, TheStoreAlwaysGetsOutAgain) {
  const Counters counters =
      run_seeds(1, 12, [](std::uint64_t seed) { return plan_of_seed(seed, "disks"); });
  EXPECT_TRUE(counters.counts().contains("disks: deleting keys has ended the trouble"));
  EXPECT_TRUE(counters.counts().contains("disks: a newcomer was too small"));
  EXPECT_EQ(plan_of_seed(35).workloads.at(0).name, "disks");
}

// These seeds found the following bugs, in this order:
// - A newcomer became a voter before it had reported that its disk is too small.
// - A leader that was replaying its log compared a newcomer's room with a part of the data.
// - A node did not start on a full disk, although files that it no longer needed filled it.
// - A disk that had room again was filled during the pause after a failed snapshot.
// - A node stopped applying its log although its reserve had room for the values.
// - A pipeline of scripts went on after cold values had filled the memory.
// - Two disks that were full one after the other counted as a quorum.
// - Entries had no allowance until the only voter had told its room.
// - The brake waited for a compaction that could not empty its file.
// - A node whose disk took no values blamed the majority for its failed reads.
TEST(SeedsWithSmallDisks, ThoseThatFoundBugs_BreakNothing) {
  for (const std::uint64_t seed : {66, 118, 165, 216, 340, 433, 1427, 1967, 166, 1587})
    EXPECT_EQ(run(plan_of_seed(seed, "disks")).violation, std::nullopt) << "seed " << seed;
}

TEST(SeedsWithSmallDisks, TargetOfAMove_KeepsRoomForItsOwnWrites) {
  for (const std::uint64_t seed : {2, 10}) {
    const Plan plan = plan_of_seed(seed, "room", {}, true);
    EXPECT_EQ(run(plan).violation, std::nullopt) << "seed " << seed;
  }
}

// In the first seed, a shard's new leader knew only the former members of shard 1. In the second, a
// shard was readmitted with the addresses of its former members.
TEST(SeedsWithTools, AllMembersOfTwoShardsAreReplaced_TheShardsFindEachOther) {
  EXPECT_EQ(run(plan_of_seed(72, "search")).violation, std::nullopt);
  EXPECT_EQ(run(plan_of_seed(83, "split")).violation, std::nullopt);
}

TEST(SeedsWithTools, WithoutShards_BreakNothing) {
  for (const std::string tool : {"member", "watch", "backup", "archive", "import", "cluster"}) {
    const Counters counters =
        run_seeds(1, 4, [&](std::uint64_t seed) { return plan_of_seed(seed, tool, 1); });
    EXPECT_TRUE(counters.counts().contains("tools: " + tool + " has succeeded")) << tool;
  }
}

TEST(PlanOfSeed, WithShards_HundredHaveEachWorkloadAndThousandEachFault) {
  // No seed with shards picks these workloads.
  std::set<std::string_view> workloads{kFilesWorkload.name, kDisksWorkload.name};
  std::set<FaultKind> faults;
  for (std::uint64_t seed = 2; seed <= 2000; seed += 2) {
    const Plan plan = plan_of_seed(seed);
    EXPECT_GT(plan.shards, 1);
    EXPECT_EQ(plan_of_seed(seed - 1).shards, 1);
    if (seed <= 200 && !plan.workloads.empty()) workloads.insert(plan.workloads[0].name);
    for (const Fault& fault : plan.faults) faults.insert(fault.kind);
  }
  EXPECT_EQ(workloads.size(), all_workloads().size());
  EXPECT_EQ(faults.size(), std::to_underlying(FaultKind::kSourceFails) + 1);
}

}  // namespace
}  // namespace holdfast::sim
