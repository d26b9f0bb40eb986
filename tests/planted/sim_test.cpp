#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <fstream>

#include "base/planted.hpp"
#include "paths.hpp"
#include "scenarios/scenario.hpp"
#include "sim/swarm.hpp"
#include "toolsim/workloads.hpp"

namespace holdfast::sim {
namespace {

// The number of seeds within which a swarm must find each bug. Bugs of the Raft core that need a
// rare combination of events are left to the explorer and to the storms in raft_test.cpp.
struct Hunt {
  Bug bug;
  std::uint64_t seeds;
  std::string_view workload = kNoWorkload;  // that all these seeds have
  bool needs_relays = false;                // those of release 0.4.0
  std::size_t shards = 1;                   // a workload may need more
};

SwarmOptions first_seeds(std::uint64_t seeds) {
  SwarmOptions options;
  options.seeds = seeds;
  return options;
}

std::string name_of(Bug bug) {
  const auto found = std::ranges::find(planted_bugs(), bug, &PlantedBug::bug);
  std::string name(found->name);
  std::ranges::replace(name, '-', '_');
  return name;
}

void PrintTo(const Hunt& hunt, std::ostream* out) {
  *out << name_of(hunt.bug) << " within " << hunt.seeds << " seeds";
}

class PlantedInSwarm : public testing::TestWithParam<Hunt> {
 protected:
  void SetUp() override {
    if (!kHasPlantedBugs) GTEST_SKIP() << "needs a build with planted bugs";
  }
  void TearDown() override { plant(Bug::kNone); }
};

TEST_P(PlantedInSwarm, Bug_IsFound) {
  plant(GetParam().bug);
  SwarmOptions options = first_seeds(GetParam().seeds);
  options.plan_of = [](std::uint64_t seed) {
    Plan plan = plan_of_seed(seed, GetParam().workload, GetParam().shards);
    if (GetParam().needs_relays) {
      plan.begins_old = true;
      plan.remove_faults(FaultKind::kRollingUpgrade);
    }
    return plan;
  };
  // The seed that found the bug in the last run has the same faults now, so it is tried first.
  const std::string note = tested_binary() + "-found-" + name_of(GetParam().bug);
  SwarmOptions again = options;
  again.seeds = 1;
  SwarmResult result;
  if (std::ifstream(note) >> again.first_seed && again.first_seed <= options.seeds)
    result = swarm(again);
  if (!result.broken_seed) result = swarm(options);
  ASSERT_TRUE(result.broken_seed) << "no seed up to " << GetParam().seeds << " found the bug";
  std::ofstream(note) << *result.broken_seed;
  RecordProperty("seed", std::to_string(*result.broken_seed));
}

constexpr auto kHunts = std::to_array<Hunt>({
    {Bug::kVoteNotPersisted, 20},       {Bug::kVoteBeforeDisk, 20},
    {Bug::kAckBeforeDisk, 20},          {Bug::kOwnDiskNotAwaited, 20},
    {Bug::kStaleAppendTruncates, 20},   {Bug::kHeartbeatCommitBeyondMatch, 500},
    {Bug::kVoteForStaleLog, 100},       {Bug::kVoteForgottenOnStepDown, 1000},
    {Bug::kLateCompletionCounts, 1000}, {Bug::kLogsMerged, 300},
    {Bug::kConflictKept, 200},          {Bug::kCommittedTruncated, 500},
    {Bug::kQuorumTooSmall, 20},         {Bug::kLateReadAnswerTaken, 1000},
    {Bug::kSnapshotWrongTerm, 400},     {Bug::kSnapshotWithoutMembership, 400},
    {Bug::kJointIgnoresOld, 400},       {Bug::kRemovedNodeVotes, 50},
    {Bug::kSyncSkipped, 100},           {Bug::kDirectoryNotSynced, 100},
    {Bug::kChecksumSkipped, 50},        {Bug::kRotCutAsTorn, 200},
    {Bug::kFailedSyncIgnored, 500},     {Bug::kSnapshotNotSynced, 50},
    {Bug::kFrameChecksumSkipped, 50},   {Bug::kRetryAppliedTwice, 50},
    {Bug::kResendAppliedTwice, 50},     {Bug::kSessionLostAtRestart, 50},
    {Bug::kSessionLimitsDiffer, 200},   {Bug::kGapIgnored, 50},
    {Bug::kSnapshotSlotChanged, 100},   {Bug::kSnapshotWithoutSessions, 50},
    {Bug::kReadBeforeApplied, 100},     {Bug::kUnknownCalledFailed, 500},
    {Bug::kRefusedButKept, 500},        {Bug::kReadOvertakesWrite, 50},
    {Bug::kRetryUnderNewNumber, 50},    {Bug::kReportedBeforeWritten, 50},
    {Bug::kStopWaitsForever, 500},      {Bug::kLostDataIgnored, 200},
    {Bug::kEmptyFolderCounts, 200},     {Bug::kOldDiskKept, 300},
    {Bug::kEmptyNodeVotes, 1000},       {Bug::kOwnClockTrusted, 200},
    {Bug::kSnapshotWithoutScripts, 50}, {Bug::kScriptSeedDiffers, 50},
    {Bug::kPopNotRecorded, 100},        {Bug::kMissedMessagesIgnored, 300},
    {Bug::kCachesOutliveSnapshot, 500}, {Bug::kUndoKeepsNewKeys, 50},
    {Bug::kUndoKeepsRemovals, 50},      {Bug::kUndoneMessagesSent, 50},
    {Bug::kRightsOnlyAtArrival, 200},   {Bug::kDeadSubscribersCounted, 50},
    {Bug::kRivalsIgnored, 50},          {Bug::kUndoneChangesFed, 100},
    {Bug::kFeedMissesExpiry, 100},      {Bug::kCacheInAllDatabases, 300},
    {Bug::kLateEvictionApplied, 300},   {Bug::kLastRestartDecides, 100},
    {Bug::kRemovedLineIgnored, 100},    {Bug::kBuffersEvictKeys, 500},
    {Bug::kFeedEntriesUncounted, 500},  {Bug::kOldRecordsAccepted, 100},
});

INSTANTIATE_TEST_SUITE_P(Of, PlantedInSwarm, testing::ValuesIn(kHunts),
                         [](const auto& hunt) { return name_of(hunt.param.bug); });

constexpr auto kHuntsInTools = std::to_array<Hunt>({
    {Bug::kForeignNodeAccepted, 20, "member"},
    {Bug::kHungNodeAwaited, 20, "backup"},
    {Bug::kBackupOfStaleNode, 30, "backup"},
    {Bug::kArchiveClaimsTooMuch, 50, "archive"},
    {Bug::kSwitchOverBeforeLastWrite, 30, "import"},
    {Bug::kReplaceAfterSwitchOver, 20, "import"},
    {Bug::kWatchIgnoresGap, 30, "watch"},
    {Bug::kOwnerOnlyAtArrival, 100, "shard"},
    {Bug::kSessionValidForAllSlots, 200, "shard"},
    {Bug::kHintMakesOwner, 20, "shard"},
    {Bug::kSlotsTakenBeforeGift, 100, "shard"},
    {Bug::kBackupIgnoresMaps, 100, "shard"},
    {Bug::kMessageFromEachNode, 20, "shard", true},
    {Bug::kActiveBeforeRelease, 10, "shard"},
    {Bug::kReleaseAfterAbort, 200, "shard"},
    {Bug::kReadsAfterRelease, 50, "shard"},
    {Bug::kSealedKeysTimeOut, 200, "shard"},
    {Bug::kDeletionNotSent, 50, "shard"},
    {Bug::kOldKeysRemain, 10, "shard"},
    {Bug::kStagedKeysRaiseEvents, 60, "shard"},
    {Bug::kRepliesStayBehind, 60, "shard"},
    {Bug::kRevisionsNotRaised, 10, "shard"},
    {Bug::kHeldWriteOvertaken, 200, "shard"},
    {Bug::kWaiterNotWoken, 60, "shard"},
    {Bug::kRestoreCutsByIndex, 100, "shard"},
    {Bug::kRelayRepeatsWrite, 100, "shard"},
    {Bug::kRelayOvertakes, 100, "shard"},
    {Bug::kRelayHidesGap, 40, "shard"},
    {Bug::kTrunkRepeatsFrame, 40, "shard", true},
    {Bug::kOldForwardedWrite, 100, "unknown"},
    {Bug::kJobOvertakesData, 40, "jobs"},
    {Bug::kReplyOvertakesFarInvalidation, 40, "tracking"},
    {Bug::kEventsOvertakeInMove, 100, "events"},
    {Bug::kReplacedShardServes, 40, "disaster"},
    {Bug::kShardServesUnasked, 40, "disaster"},
    {Bug::kDeposedLeaderStops, 100, "shard"},
    {Bug::kAcknowledgementNotSent, 40, "busy-keys"},
    {Bug::kRestoreKeepsNumbers, 40, "restore"},
    {Bug::kHalfRestoredStoreServes, 40, "restore"},
    {Bug::kSearchBeforeIndexed, 20, "search"},
    {Bug::kSearchSeesHiddenKeys, 20, "search", false, 2},
    {Bug::kScanSkipsOtherShards, 40, "shard"},
});

INSTANTIATE_TEST_SUITE_P(OfTools, PlantedInSwarm, testing::ValuesIn(kHuntsInTools),
                         [](const auto& hunt) { return name_of(hunt.param.bug); });

// Returns why the scenario fails with one of the first seeds, or an empty text.
std::string failure_with(Bug bug, std::span<const Scenario> suite, std::string_view name,
                         std::uint64_t seeds) {
  const auto scenario = std::ranges::find(suite, name, &Scenario::name);
  if (scenario == suite.end()) return {};
  plant(bug);
  std::string failure;
  for (std::uint64_t seed = 1; seed <= seeds && failure.empty(); ++seed) {
    try {
      ScenarioRun run;
      run.seed = seed;
      scenario->run(run);
    } catch (const std::exception& failed) {
      failure = failed.what();
    }
  }
  plant(Bug::kNone);
  return failure;
}

// The events of Raft figure 8 are too rare for a swarm.
TEST(PlantedCommitOldTerm, IsFoundByFigure8Slow) {
  EXPECT_NE(failure_with(Bug::kCommitOldTerm, raft_scenarios(), "Figure8Slow", 50), "");
}

// These bugs need more data than a swarm writes.
TEST(PlantedInEviction, Bugs_AreFoundByScenarios) {
  EXPECT_EQ(failure_with(Bug::kFeedCountsAsEvictable, kv_scenarios(), "FeedFillsTheMemory", 3),
            "a feed has outgrown maxmemory");
  EXPECT_EQ(
      failure_with(Bug::kShrinkingHoldsWrites, kv_scenarios(), "WritesPassAShrinkingCache", 3),
      "a write waited until the cache had shrunk");
}

// A node must restart within a lease, while another one can't reach the leader. Fewer than one seed
// in a thousand has that, so this test chooses the kinds of the faults.
TEST(PlantedLeaseForgotten, IsFoundByQuickRestartsBehindABridge) {
  using std::chrono::milliseconds;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Plan plan = Plan::draw(seed);
    if (!plan.replica.raft.lease_reads) continue;
    Rng rng(seed);
    plan.faults = {{FaultKind::kBridge, milliseconds(1000), plan.duration, rng.seed()}};
    for (Duration at = milliseconds(1200); at < plan.duration; at += milliseconds(100)) {
      plan.faults.push_back({FaultKind::kKill, at, milliseconds(1), rng.seed()});
    }
    ASSERT_FALSE(run(plan).violation) << "seed " << seed << " without the bug";
    plant(Bug::kLeaseForgotten);
    const auto violation = run(plan).violation;
    plant(Bug::kNone);
    if (violation) return RecordProperty("broken", *violation);
  }
  FAIL() << "no seed found the bug";
}

TEST(PlantedInSwarm, NoBug_NothingBreaks) {
  const SwarmResult result = swarm(first_seeds(100));
  EXPECT_FALSE(result.broken_seed);
}

}  // namespace
}  // namespace holdfast::sim
