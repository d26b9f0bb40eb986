#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <functional>

#include "base/planted.hpp"
#include "paths.hpp"
#include "scenarios/scenario.hpp"
#include "sim/swarm.hpp"
#include "sim/world.hpp"
#include "toolsim/workloads.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

// The number of seeds within which a swarm must find each bug. Bugs of the Raft core that need a
// rare combination of events are left to the explorer and to the storms in raft_test.cpp.
struct Hunt {
  Bug bug;
  std::uint64_t seeds;
  std::string_view workload = kNoWorkload;  // that all these seeds have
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
  static void expect_found(void (Plan::*adapt)() = nullptr);
};

void PlantedInSwarm::expect_found(void (Plan::*adapt)()) {
  plant(GetParam().bug);
  SwarmOptions options = first_seeds(GetParam().seeds);
  options.plan_of = [adapt](std::uint64_t seed) {
    Plan plan = plan_of_seed(seed, GetParam().workload, GetParam().shards, false);
    if (adapt != nullptr) (plan.*adapt)();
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
  RecordProperty("broken", fmt::format("seed {}: {}", *result.broken_seed, result.violation));
}

TEST_P(PlantedInSwarm, Bug_IsFound) {
  expect_found();
}

constexpr auto kHunts = std::to_array<Hunt>({
    {Bug::kVoteNotPersisted, 20},       {Bug::kVoteBeforeDisk, 20},
    {Bug::kAckBeforeDisk, 20},          {Bug::kOwnDiskNotAwaited, 20},
    {Bug::kStaleAppendTruncates, 20},   {Bug::kHeartbeatCommitBeyondMatch, 500},
    {Bug::kVoteForStaleLog, 100},       {Bug::kVoteForgottenOnStepDown, 1000},
    {Bug::kLateCompletionCounts, 1000}, {Bug::kOldRecordsAccepted, 100},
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
    {Bug::kFeedEntriesUncounted, 500},  {Bug::kCommitIndexForgotten, 50},
    {Bug::kHellosNotAwaited, 500},      {Bug::kFastClockLasts, 20},
});

INSTANTIATE_TEST_SUITE_P(Of, PlantedInSwarm, testing::ValuesIn(kHunts),
                         [](const auto& hunt) { return name_of(hunt.param.bug); });

constexpr auto kHuntsInTools = std::to_array<Hunt>({
    {Bug::kForeignNodeAccepted, 20, "member"},
    {Bug::kHungNodeAwaited, 20, "backup"},
    {Bug::kBackupOfStaleNode, 30, "backup"},
    {Bug::kArchiveClaimsTooMuch, 50, "archive"},
    {Bug::kArchiveHealthyWithoutBase, 20, "bucket"},
    {Bug::kSwitchOverBeforeLastWrite, 30, "import"},
    {Bug::kReplaceAfterSwitchOver, 20, "import"},
    {Bug::kWatchIgnoresGap, 30, "watch"},
    {Bug::kOwnerOnlyAtArrival, 100, "shard"},
    {Bug::kSessionValidForAllSlots, 200, "shard"},
    {Bug::kHintMakesOwner, 20, "shard"},
    {Bug::kSlotsTakenBeforeGift, 100, "shard"},
    {Bug::kBackupIgnoresMaps, 100, "shard"},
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
    {Bug::kSubscriptionNotAnnounced, 40, "history"},
    {Bug::kHostTakesForStalledClient, 40, "waiting"},
    {Bug::kIdleWaiterGetsUnknown, 40, "waiting"},
    {Bug::kStreamPositionForgotten, 40, "waiting"},
    {Bug::kClosedWritesLiveOn, 20, "timeouts"},
    {Bug::kClosedInputIgnored, 40, "timeouts"},
    {Bug::kCloseEndsDoubt, 400, "timeouts"},
    {Bug::kAbandonedWriteSent, 40, "retries"},
    {Bug::kLateBatchTaken, 200, "retries"},
    {Bug::kPopNotHeld, 300, "queues"},
    {Bug::kUnknownPopStands, 300, "queues"},
    {Bug::kClosedWorkerServed, 300, "queues"},
    {Bug::kReplyBeforeNote, 300, "queues"},
    {Bug::kVotersNotTold, 300, "queues"},
    {Bug::kWaitingReplyNoted, 300, "queues"},
    {Bug::kNoteOfOldBoot, 300, "queues"},
    {Bug::kAbsentWitness, 300, "queues"},
    {Bug::kTestimonyNotLogged, 300, "queues"},
    {Bug::kRemovedNodeHolds, 300, "queues"},
    {Bug::kReturnUndoesDelete, 300, "queues"},
    {Bug::kReturnWithoutScore, 300, "queues"},
    {Bug::kSnapshotWithoutHolds, 300, "queues"},
    {Bug::kMoveWithoutHolds, 300, "queues", 2},
    {Bug::kReturnForgottenInMove, 300, "queues", 2},
    {Bug::kSilentPopReturns, 300, "queues"},
    {Bug::kUnreadPopReturns, 300, "queues"},
    {Bug::kShardRaisesRulesAlone, 200, kNoWorkload, 2},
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
    {Bug::kEditCountsOnlyItsBytes, 40, "search"},
    {Bug::kSearchSeesHiddenKeys, 20, "search", 2},
    {Bug::kScanSkipsOtherShards, 40, "shard"},
});

INSTANTIATE_TEST_SUITE_P(OfTools, PlantedInSwarm, testing::ValuesIn(kHuntsInTools),
                         [](const auto& hunt) { return name_of(hunt.param.bug); });

class PlantedInLocalReads : public PlantedInSwarm {};

TEST_P(PlantedInLocalReads, Bug_IsFound) {
  expect_found(&Plan::use_local_reads);
}

constexpr auto kHuntsInLocalReads = std::to_array<Hunt>({
    {Bug::kCommitIgnoresHolder, 20},
    {Bug::kLeaseUsedBeforeIndex, 100},
    {Bug::kGrantOutlastsPromises, 100},
    {Bug::kTransferKeepsLeases, 50, "reads"},
    {Bug::kLocalReadIgnoresEntries, 50, "reads"},
    {Bug::kLocalReadIgnoresTime, 50, "reads"},
    {Bug::kLocalReadOvertakesRead, 50, "reads"},
});

INSTANTIATE_TEST_SUITE_P(Of, PlantedInLocalReads, testing::ValuesIn(kHuntsInLocalReads),
                         [](const auto& hunt) { return name_of(hunt.param.bug); });

class PlantedInTiering : public PlantedInSwarm {};

TEST_P(PlantedInTiering, Bug_IsFound) {
  expect_found(&Plan::use_tiering);
}

constexpr auto kHuntsInTiering = std::to_array<Hunt>({
    {Bug::kColdBatchNotSynced, 100},
    {Bug::kColdNameNotSynced, 100},
    {Bug::kReceivedColdFileNotSynced, 200},
    {Bug::kSnapshotBeforeColdFiles, 100},
    {Bug::kListedColdFileDeleted, 100},
    {Bug::kUsedColdFileDeleted, 100},
    {Bug::kExpectedColdFileDeleted, 500},
    {Bug::kCooledBeforeUpgrade, 500},
    {Bug::kBackupReplacedEarly, 100},
});

INSTANTIATE_TEST_SUITE_P(Of, PlantedInTiering, testing::ValuesIn(kHuntsInTiering),
                         [](const auto& hunt) { return name_of(hunt.param.bug); });

INSTANTIATE_TEST_SUITE_P(WithoutFolders, PlantedInSwarm,
                         testing::Values(Hunt{Bug::kBlockedLeaderStepsDown, 100},
                                         Hunt{Bug::kReadRefusalNotReported, 200}),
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
  testing::Test::RecordProperty(name_of(bug), failure);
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

// These bugs need several events within one lease or one partition. Very few seeds have them, so
// `choose_faults` gives a plan many such events. It returns false if the plan does not suit.
void expect_found_with(Bug bug, const std::function<bool(Plan&, Rng&)>& choose_faults) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Plan plan = Plan::draw(seed);
    Rng rng(seed);
    if (!choose_faults(plan, rng)) continue;
    plant(bug);
    const auto violation = run(plan).violation;
    plant(Bug::kNone);
    if (!violation) continue;
    ASSERT_FALSE(run(plan).violation) << "seed " << seed << " without the bug";
    return testing::Test::RecordProperty("broken", fmt::format("seed {}: {}", seed, *violation));
  }
  FAIL() << "no seed found the bug";
}

// Repeats the faults, which begin at the same times within each period.
void repeat_faults(Plan& plan, Rng& rng, Duration period, const std::vector<Fault>& faults) {
  for (Duration begin = 1200ms; begin + period < plan.duration; begin += period) {
    for (const Fault& fault : faults)
      plan.faults.push_back({fault.kind, begin + fault.at, fault.lasts, rng.seed()});
  }
}

// An isolated leader keeps entries of its own. Only the leader after the next one begins to send
// at an index among them, and only if the log has grown little meanwhile.
TEST(PlantedLogsMerged, IsFoundByTransfersBesideAnIsolatedLeader) {
  expect_found_with(Bug::kLogsMerged, [](Plan& plan, Rng& rng) {
    plan.faults.clear();
    repeat_faults(plan, rng, 1500ms,
                  {{FaultKind::kIsolation, {}, 1s}, {FaultKind::kLeadershipTransfer, 500ms, 1ms}});
    plan.begins_old = false;
    return plan.nodes >= 3 && plan.nodes <= 5;
  });
}

// Without clients, a node that is cut off keeps a log with which it can be elected.
void stay_idle(Plan& plan) {
  plan.has_clients = false;
  plan.workloads = {{"idle", [](World& world) { world.run_for(world.plan().duration); }}};
  plan.duration = 120s;
}

// A node restarts beside an isolated leader, while another one has long been without that leader.
// The lease must outlast the restarted node's wait for the hellos of the members.
bool restart_behind_a_bridge(Plan& plan, Rng& rng) {
  plan.replica.raft.election_timeout_min = 4s;
  plan.replica.raft.election_timeout_max = 5s;
  stay_idle(plan);
  plan.faults.clear();
  repeat_faults(plan, rng, 19s,
                {{FaultKind::kBridge, 7s, 11s},
                 {FaultKind::kIsolation, 13s, 5s},
                 {FaultKind::kKill, 13s, 1ms}});
  return plan.nodes == 3;
}

bool use_only_local_reads(Plan& plan) {
  plan.use_local_reads();
  plan.faults.clear();
  plan.begins_old = false;
  return plan.nodes >= 3 && plan.nodes <= 5;
}

TEST(PlantedLeaseForgotten, IsFoundByRestartsBehindABridge) {
  expect_found_with(Bug::kLeaseForgotten, [](Plan& plan, Rng& rng) {
    return plan.replica.raft.lease_reads && restart_behind_a_bridge(plan, rng);
  });
}

TEST(PlantedPromiseNeedsSetting, IsFoundByRestartsBehindABridge) {
  expect_found_with(Bug::kPromiseNeedsSetting, [](Plan& plan, Rng& rng) {
    return use_only_local_reads(plan) && restart_behind_a_bridge(plan, rng);
  });
}

// The receipts are ahead of the commits, and a new process catches up in small steps.
TEST(PlantedLeaseOutlivesProcess, IsFoundByQuickRestartsOnSlowDisks) {
  expect_found_with(Bug::kLeaseOutlivesProcess, [](Plan& plan, Rng& rng) {
    if (!use_only_local_reads(plan)) return false;
    plan.replica.raft.election_timeout_min = 1s;
    plan.replica.raft.election_timeout_max = 2s;
    plan.replica.raft.append_entries_max = 1;
    plan.replica.raft.window_messages = 16;
    plan.replica.raft.log_memory_bytes = SIZE_MAX;
    plan.conditions = {.duplication = 0.2, .hold = 0.05};
    plan.disk_speed.sync_max = 400ms;
    repeat_faults(plan, rng, 700ms, {{FaultKind::kPowerLoss, {}, 1ms}});
    return true;
  });
}

// The lease is too long by a round trip, which must exceed the margin for the drift of clocks.
TEST(PlantedLeaseCountsFromGrant, IsFoundByIsolationsInASlowNetwork) {
  expect_found_with(Bug::kLeaseCountsFromGrant, [](Plan& plan, Rng& rng) {
    if (!use_only_local_reads(plan)) return false;
    plan.conditions = {.delay_min = 40ms, .delay_max = 41ms};
    repeat_faults(plan, rng, 2s, {{FaultKind::kIsolation, {}, 1s}});
    return true;
  });
}

// These bugs show only while a follower has a write that another node has already acknowledged, but
// does not know that it is committed. Delays that vary widely make that time long.
bool search_with_uneven_delays(Plan& plan, Rng& /*rng*/) {
  plan = plan_of_seed(plan.seed, "search", 1);
  plan.conditions = {.delay_max = 40ms};
  plan.duration = 30s;
  return use_only_local_reads(plan);
}

TEST(PlantedLocalReadIgnoresScripts, IsFoundBySearchesWithUnevenDelays) {
  expect_found_with(Bug::kLocalReadIgnoresScripts, search_with_uneven_delays);
}

TEST(PlantedLocalSearchIgnoresEntries, IsFoundBySearchesWithUnevenDelays) {
  expect_found_with(Bug::kLocalSearchIgnoresEntries, search_with_uneven_delays);
}

// The voters change while one of them has not promised anything for a while.
TEST(PlantedLeaseOutlivesMembers, IsFoundByRemovalsBesideAnIsolatedNode) {
  expect_found_with(Bug::kLeaseOutlivesMembers, [](Plan& plan, Rng& rng) {
    if (!use_only_local_reads(plan)) return false;
    repeat_faults(plan, rng, 2s,
                  {{FaultKind::kIsolation, {}, 600ms}, {FaultKind::kMemberRemoved, 100ms, 1s}});
    return true;
  });
}

// Behind the bridge, a late pre-vote raises a node's term in vain. When it returns, it deposes the
// leader, and can win if the log has not grown meanwhile.
TEST(PlantedGrantorVotesEarly, IsFoundByPausesOfAnIdleLeaderAtABridge) {
  expect_found_with(Bug::kGrantorVotesEarly, [](Plan& plan, Rng& rng) {
    if (!use_only_local_reads(plan) || plan.nodes != 3) return false;
    stay_idle(plan);
    plan.conditions = {.hold = 0.1};
    const Duration pause = plan.replica.raft.election_timeout_min * 4 / 3;
    repeat_faults(plan, rng, 10s,
                  {{FaultKind::kBridge, {}, 8s},
                   {FaultKind::kLeaderPause, 1s, pause},
                   {FaultKind::kLeaderPause, 2s, pause},
                   {FaultKind::kLeaderPause, 3s, pause}});
    return true;
  });
}

TEST(PlantedInSwarm, NoBug_NothingBreaks) {
  const SwarmResult result = swarm(first_seeds(100));
  EXPECT_FALSE(result.broken_seed);
}

}  // namespace
}  // namespace holdfast::sim
