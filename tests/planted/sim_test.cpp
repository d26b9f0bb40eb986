#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <functional>

#include "base/version.hpp"
#include "commands/planted_bugs.hpp"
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
  std::string name(bug.name());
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
  void TearDown() override { plant(std::nullopt); }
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
    {Bug("vote-not-persisted"), 20},
    {Bug("vote-before-disk"), 20},
    {Bug("ack-before-disk"), 20},
    {Bug("own-disk-not-awaited"), 20},
    {Bug("stale-append-truncates"), 20},
    {Bug("heartbeat-commit-beyond-match"), 500},
    {Bug("vote-for-stale-log"), 100},
    {Bug("vote-forgotten-on-step-down"), 1000},
    {Bug("late-completion-counts"), 1000},
    {Bug("old-records-accepted"), 100},
    {Bug("conflict-kept"), 200},
    {Bug("committed-truncated"), 500},
    {Bug("quorum-too-small"), 20},
    {Bug("late-read-answer-taken"), 1000},
    {Bug("snapshot-wrong-term"), 400},
    {Bug("snapshot-without-membership"), 400},
    {Bug("joint-ignores-old"), 400},
    {Bug("removed-node-votes"), 50},
    {Bug("sync-skipped"), 100},
    {Bug("directory-not-synced"), 100},
    {Bug("checksum-skipped"), 50},
    {Bug("rot-cut-as-torn"), 200},
    {Bug("failed-sync-ignored"), 500},
    {Bug("snapshot-not-synced"), 50},
    {Bug("frame-checksum-skipped"), 50},
    {Bug("retry-applied-twice"), 50},
    {Bug("resend-applied-twice"), 50},
    {Bug("session-lost-at-restart"), 50},
    {Bug("session-limits-differ"), 200},
    {Bug("gap-ignored"), 50},
    {Bug("snapshot-slot-changed"), 100},
    {Bug("snapshot-without-sessions"), 50},
    {Bug("read-before-applied"), 100},
    {Bug("unknown-called-failed"), 500},
    {Bug("refused-but-kept"), 500},
    {Bug("read-overtakes-write"), 50},
    {Bug("retry-under-new-number"), 50},
    {Bug("reported-before-written"), 50},
    {Bug("stop-waits-forever"), 500},
    {Bug("lost-data-ignored"), 200},
    {Bug("empty-folder-counts"), 200},
    {Bug("old-disk-kept"), 300},
    {Bug("empty-node-votes"), 1000},
    {Bug("own-clock-trusted"), 200},
    {Bug("snapshot-without-scripts"), 50},
    {Bug("script-seed-differs"), 50},
    {Bug("pop-not-recorded"), 100},
    {Bug("missed-messages-ignored"), 300},
    {Bug("caches-outlive-snapshot"), 500},
    {Bug("undo-keeps-new-keys"), 50},
    {Bug("undo-keeps-removals"), 50},
    {Bug("undone-messages-sent"), 50},
    {Bug("rights-only-at-arrival"), 200},
    {Bug("dead-subscribers-counted"), 50},
    {Bug("rivals-ignored"), 50},
    {Bug("undone-changes-fed"), 100},
    {Bug("feed-misses-expiry"), 100},
    {Bug("cache-in-all-databases"), 300},
    {Bug("late-eviction-applied"), 300},
    {Bug("last-restart-decides"), 100},
    {Bug("removed-line-ignored"), 100},
    {Bug("buffers-evict-keys"), 500},
    {Bug("feed-entries-uncounted"), 500},
    {Bug("commit-index-forgotten"), 50},
    {Bug("hellos-not-awaited"), 500},
    {Bug("fast-clock-lasts"), 20},
});

INSTANTIATE_TEST_SUITE_P(Of, PlantedInSwarm, testing::ValuesIn(kHunts),
                         [](const auto& hunt) { return name_of(hunt.param.bug); });

constexpr auto kHuntsInTools = std::to_array<Hunt>({
    {Bug("foreign-node-accepted"), 20, "member"},
    {Bug("hung-node-awaited"), 20, "backup"},
    {Bug("backup-of-stale-node"), 30, "backup"},
    {Bug("archive-claims-too-much"), 50, "archive"},
    {Bug("archive-healthy-without-base"), 20, "bucket"},
    {Bug("switch-over-before-last-write"), 30, "import"},
    {Bug("replace-after-switch-over"), 20, "import"},
    {Bug("watch-ignores-gap"), 30, "watch"},
    {Bug("owner-only-at-arrival"), 100, "shard"},
    {Bug("session-valid-for-all-slots"), 200, "shard"},
    {Bug("hint-makes-owner"), 20, "shard"},
    {Bug("slots-taken-before-gift"), 100, "shard"},
    {Bug("backup-ignores-maps"), 100, "shard"},
    {Bug("active-before-release"), 10, "shard"},
    {Bug("release-after-abort"), 200, "shard"},
    {Bug("reads-after-release"), 50, "shard"},
    {Bug("sealed-keys-time-out"), 200, "shard"},
    {Bug("deletion-not-sent"), 50, "shard"},
    {Bug("old-keys-remain"), 10, "shard"},
    {Bug("staged-keys-raise-events"), 60, "shard"},
    {Bug("replies-stay-behind"), 60, "shard"},
    {Bug("revisions-not-raised"), 10, "shard"},
    {Bug("held-write-overtaken"), 200, "shard"},
    {Bug("waiter-not-woken"), 60, "shard"},
    {Bug("restore-cuts-by-index"), 100, "shard"},
    {Bug("relay-repeats-write"), 100, "shard"},
    {Bug("relay-overtakes"), 100, "shard"},
    {Bug("relay-hides-gap"), 40, "shard"},
    {Bug("subscription-not-announced"), 40, "history"},
    {Bug("host-takes-for-stalled-client"), 40, "waiting"},
    {Bug("idle-waiter-gets-unknown"), 40, "waiting"},
    {Bug("stream-position-forgotten"), 40, "waiting"},
    {Bug("closed-writes-live-on"), 20, "timeouts"},
    {Bug("closed-input-ignored"), 40, "timeouts"},
    {Bug("close-ends-doubt"), 400, "timeouts"},
    {Bug("abandoned-write-sent"), 40, "retries"},
    {Bug("late-batch-taken"), 200, "retries"},
    {Bug("pop-not-held"), 300, "queues"},
    {Bug("unknown-pop-stands"), 300, "queues"},
    {Bug("closed-worker-served"), 300, "queues"},
    {Bug("reply-before-note"), 300, "queues"},
    {Bug("voters-not-told"), 300, "queues"},
    {Bug("waiting-reply-noted"), 300, "queues"},
    {Bug("note-of-old-boot"), 300, "queues"},
    {Bug("absent-witness"), 300, "queues"},
    {Bug("testimony-not-logged"), 300, "queues"},
    {Bug("removed-node-holds"), 300, "queues"},
    {Bug("return-undoes-delete"), 300, "queues"},
    {Bug("return-without-score"), 300, "queues"},
    {Bug("snapshot-without-holds"), 300, "queues"},
    {Bug("move-without-holds"), 300, "queues", 2},
    {Bug("return-forgotten-in-move"), 300, "queues", 2},
    {Bug("silent-pop-returns"), 300, "queues"},
    {Bug("unread-pop-returns"), 300, "queues"},
    {Bug("shard-raises-rules-alone"), 200, kNoWorkload, 2},
    {Bug("old-forwarded-write"), 100, "unknown"},
    {Bug("job-overtakes-data"), 40, "jobs"},
    {Bug("reply-overtakes-far-invalidation"), 40, "tracking"},
    {Bug("events-overtake-in-move"), 100, "events"},
    {Bug("replaced-shard-serves"), 40, "disaster"},
    {Bug("shard-serves-unasked"), 40, "disaster"},
    {Bug("deposed-leader-stops"), 100, "shard"},
    {Bug("acknowledgement-not-sent"), 40, "busy-keys"},
    {Bug("restore-keeps-numbers"), 40, "restore"},
    {Bug("half-restored-store-serves"), 40, "restore"},
    {Bug("search-before-indexed"), 20, "search"},
    {Bug("edit-counts-only-its-bytes"), 150, "search"},
    {Bug("scripts-skip-their-rounds"), 150, "search"},
    {Bug("search-sees-hidden-keys"), 20, "search", 2},
    {Bug("scan-skips-other-shards"), 40, "shard"},
});

INSTANTIATE_TEST_SUITE_P(OfTools, PlantedInSwarm, testing::ValuesIn(kHuntsInTools),
                         [](const auto& hunt) { return name_of(hunt.param.bug); });

class PlantedInLocalReads : public PlantedInSwarm {};

TEST_P(PlantedInLocalReads, Bug_IsFound) {
  expect_found(&Plan::use_local_reads);
}

constexpr auto kHuntsInLocalReads = std::to_array<Hunt>({
    {Bug("commit-ignores-holder"), 20},
    {Bug("lease-used-before-index"), 100},
    {Bug("grant-outlasts-promises"), 100},
    {Bug("transfer-keeps-leases"), 50, "reads"},
    {Bug("local-read-ignores-entries"), 50, "reads"},
    {Bug("local-read-ignores-time"), 50, "reads"},
    {Bug("local-read-overtakes-read"), 50, "reads"},
});

INSTANTIATE_TEST_SUITE_P(Of, PlantedInLocalReads, testing::ValuesIn(kHuntsInLocalReads),
                         [](const auto& hunt) { return name_of(hunt.param.bug); });

class PlantedInTiering : public PlantedInSwarm {};

TEST_P(PlantedInTiering, Bug_IsFound) {
  expect_found(&Plan::use_tiering);
}

constexpr auto kHuntsInTiering = std::to_array<Hunt>({
    {Bug("cold-batch-not-synced"), 100},
    {Bug("cold-name-not-synced"), 100},
    {Bug("received-cold-file-not-synced"), 200},
    {Bug("snapshot-before-cold-files"), 100},
    {Bug("listed-cold-file-deleted"), 100},
    {Bug("used-cold-file-deleted"), 100},
    {Bug("expected-cold-file-deleted"), 500},
    {Bug("backup-replaced-early"), 100},
    {Bug("file-of-part-not-listed"), 100},
    {Bug("part-read-without-undo"), 300},
    {Bug("stub-reads-popped-cell"), 100},
});

INSTANTIATE_TEST_SUITE_P(Of, PlantedInTiering, testing::ValuesIn(kHuntsInTiering),
                         [](const auto& hunt) { return name_of(hunt.param.bug); });

constexpr auto kHuntsOnSmallDisks = std::to_array<Hunt>({
    {Bug("disk-brake-off"), 500, "disks"},
    {Bug("allowance-ignored"), 200, "disks"},
    {Bug("exhausted-node-takes-writes"), 100, "disks"},
    {Bug("fullest-disk-sets-room"), 50, "disks"},
    {Bug("room-without-floor"), 100, "disks"},
    {Bug("small-learner-promoted"), 50, "disks"},
});

INSTANTIATE_TEST_SUITE_P(OnSmallDisks, PlantedInSwarm, testing::ValuesIn(kHuntsOnSmallDisks),
                         [](const auto& hunt) { return name_of(hunt.param.bug); });

INSTANTIATE_TEST_SUITE_P(WithoutFolders, PlantedInSwarm,
                         testing::Values(Hunt{Bug("blocked-leader-steps-down"), 100},
                                         Hunt{Bug("read-refusal-not-reported"), 200}),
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
  plant(std::nullopt);
  testing::Test::RecordProperty(name_of(bug), failure);
  return failure;
}

// The events of Raft figure 8 are too rare for a swarm.
TEST(PlantedCommitOldTerm, IsFoundByFigure8Slow) {
  EXPECT_NE(failure_with(Bug("commit-old-term"), raft_scenarios(), "Figure8Slow", 50), "");
}

// These bugs need more data than a swarm writes.
TEST(PlantedInEviction, Bugs_AreFoundByScenarios) {
  EXPECT_EQ(failure_with(Bug("feed-counts-as-evictable"), kv_scenarios(), "FeedFillsTheMemory", 3),
            "a feed has outgrown maxmemory");
  EXPECT_EQ(
      failure_with(Bug("shrinking-holds-writes"), kv_scenarios(), "WritesPassAShrinkingCache", 3),
      "a write waited until the cache had shrunk");
}

// Each of these workloads must notice the bug by its own promise.
TEST(PlantedRoutingDropped, BreaksThePromisesOfThreeWorkloads) {
  const auto is_found = [](std::string_view workload, std::string_view complaint) {
    for (std::uint64_t seed = 1; seed <= 800; ++seed) {
      Plan plan = plan_of_seed(seed, workload, 2);
      plan.replica.rules = kOldestServedRules;  // under newer ones, the leader drops late batches
      plan.begins_old = false;
      plan.faults.clear();
      plan.nodes = 3;
      plan.spares = 0;
      if (run(plan).violation.value_or("").contains(complaint)) return true;
    }
    return false;
  };
  plant(Bug("routing-dropped"));
  EXPECT_TRUE(is_found("unknown", "in spite of a probe"));
  EXPECT_TRUE(is_found("jobs", "before its data"));
  EXPECT_TRUE(is_found("evalsha", "without its script"));
  plant(std::nullopt);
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
    plant(std::nullopt);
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
  expect_found_with(Bug("logs-merged"), [](Plan& plan, Rng& rng) {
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
  expect_found_with(Bug("lease-forgotten"), [](Plan& plan, Rng& rng) {
    return plan.replica.raft.lease_reads && restart_behind_a_bridge(plan, rng);
  });
}

TEST(PlantedPromiseNeedsSetting, IsFoundByRestartsBehindABridge) {
  expect_found_with(Bug("promise-needs-setting"), [](Plan& plan, Rng& rng) {
    return use_only_local_reads(plan) && restart_behind_a_bridge(plan, rng);
  });
}

// The receipts are ahead of the commits, and a new process catches up in small steps.
TEST(PlantedLeaseOutlivesProcess, IsFoundByQuickRestartsOnSlowDisks) {
  expect_found_with(Bug("lease-outlives-process"), [](Plan& plan, Rng& rng) {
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
  expect_found_with(Bug("lease-counts-from-grant"), [](Plan& plan, Rng& rng) {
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
  expect_found_with(Bug("local-read-ignores-scripts"), search_with_uneven_delays);
}

TEST(PlantedLocalSearchIgnoresEntries, IsFoundBySearchesWithUnevenDelays) {
  expect_found_with(Bug("local-search-ignores-entries"), search_with_uneven_delays);
}

// The voters change while one of them has not promised anything for a while.
TEST(PlantedLeaseOutlivesMembers, IsFoundByRemovalsBesideAnIsolatedNode) {
  expect_found_with(Bug("lease-outlives-members"), [](Plan& plan, Rng& rng) {
    if (!use_only_local_reads(plan)) return false;
    repeat_faults(plan, rng, 2s,
                  {{FaultKind::kIsolation, {}, 600ms}, {FaultKind::kMemberRemoved, 100ms, 1s}});
    return true;
  });
}

// Behind the bridge, a late pre-vote raises a node's term in vain. When it returns, it deposes the
// leader, and can win if the log has not grown meanwhile.
TEST(PlantedGrantorVotesEarly, IsFoundByPausesOfAnIdleLeaderAtABridge) {
  expect_found_with(Bug("grantor-votes-early"), [](Plan& plan, Rng& rng) {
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
