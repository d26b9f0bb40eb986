#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <optional>
#include <sstream>

#include "base/check.hpp"
#include "commands/planted_bugs.hpp"
#include "explore/script.hpp"
#include "paths.hpp"
#include "raft/script.hpp"
#include "raft/storm.hpp"

namespace holdfast::raft {
namespace {

constexpr std::uint64_t kSeeds = 200;

struct StormSetup {
  std::size_t nodes;
  NetworkConditions conditions;
  std::size_t voters = SIZE_MAX;
};
constexpr auto kStormSetups = std::to_array<StormSetup>({
    {3,
     {.loss = 0.05,
      .duplication = 0.1,
      .delay_ms_max = 100,
      .disk_ms_max = 100,
      .crash = 0.001,
      .partition = 0.002,
      .transfer = 0.002,
      .nonsense = 0.1}},
    {5,
     {.loss = 0.1,
      .duplication = 0.1,
      .delay_ms_max = 60,
      .disk_ms_max = 60,
      .crash = 0.0005,
      .partition = 0.002,
      .transfer = 0.002,
      .nonsense = 0.02}},
    {5,
     {.loss = 0.05,
      .delay_ms_max = 40,
      .disk_ms_max = 40,
      .crash = 0.0005,
      .partition = 0.002,
      .transfer = 0.002,
      .snapshot = 0.02,
      .change = 0.05},
     3},
});

// Runs random storms on Raft cores. Returns the error of the first storm that fails, or an empty
// string.
std::string broken_by_storms() {
  const ChecksThrow checks_throw;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    for (const StormSetup& setup : kStormSetups) {
      try {
        Storm(setup.nodes, seed, setup.voters).run_for(4000, setup.conditions);
      } catch (const std::exception& broken) {
        return broken.what();
      }
    }
  }
  return {};
}

struct Hunt {
  Bug bug;
  explore::Bounds bounds;  // within these, the explorer finds the bug in a few seconds
  bool by_storms = true;
};

// One message in flight at a time is enough to find nearly all bugs with the explorer. Two hundred
// storms do not find the following bugs:
// - A leader does not wait for its own disk.
// - An entry of an old term is committed by counting. This needs the events of Raft figure 8.
// - Reads are not confirmed. A deposed leader has the same clock as its successor here, so it steps
//   down in time.
// - A suspect counts like any other node. Storms put no disk back.
// - A log conflicts with a snapshot. Nodes that are far behind have rarely been leaders.
const auto kHunts = std::to_array<Hunt>({
    {Bug("vote-not-persisted"), {.messages = 1}},
    {Bug("vote-before-disk"), {.messages = 1}},
    {Bug("ack-before-disk"), {.messages = 1}},
    {Bug("own-disk-not-awaited"), {.messages = 1}, false},
    {Bug("commit-old-term"),
     {.terms = 4, .messages = 1, .writes = 0, .proposals = 0, .crashes = 0},
     false},
    {Bug("read-before-noop"), {.terms = 3, .messages = 1, .writes = 0, .crashes = 0, .reads = 1}},
    {Bug("read-without-confirmation"),
     {.terms = 3, .messages = 1, .writes = 0, .crashes = 0, .reads = 1},
     false},
    {Bug("stale-append-truncates"), {.messages = 1}},
    {Bug("heartbeat-commit-beyond-match"), {.terms = 3, .messages = 1, .writes = 0, .crashes = 0}},
    {Bug("vote-for-stale-log"), {.messages = 1}},
    // This needs a refused read, after which a follower stays in its term without a leader.
    {Bug("vote-forgotten-on-step-down"),
     {.terms = 3, .messages = 1, .writes = 0, .crashes = 0, .reads = 1}},
    {Bug("late-completion-counts"), {.messages = 1}},
    {Bug("logs-merged"), {.terms = 3, .messages = 1, .writes = 0, .crashes = 0}},
    {Bug("conflict-kept"), {.messages = 1}},
    {Bug("committed-truncated"), {.terms = 3, .messages = 1, .writes = 0, .crashes = 0}},
    {Bug("quorum-too-small"), {.messages = 1}},
    {Bug("suspect-counts"),
     {.messages = 1, .writes = 0, .proposals = 0, .crashes = 0, .put_backs = 1},
     false},
    {Bug("snapshot-wrong-term"), {.messages = 1, .writes = 0, .snapshots = 1}},
    {Bug("snapshot-without-membership"),
     {.messages = 1, .writes = 0, .proposals = 0, .changes = 1, .snapshots = 1}},
    {Bug("conflict-kept-behind-snapshot"),
     {.terms = 3, .messages = 1, .writes = 0, .crashes = 0, .snapshots = 1},
     false},
    {Bug("joint-ignores-old"),
     {.messages = 1, .writes = 0, .proposals = 0, .crashes = 0, .changes = 1}},
    {Bug("change-made-twice"),
     {.messages = 1, .writes = 0, .proposals = 0, .crashes = 0, .changes = 2}},
    {Bug("removed-node-votes"),
     {.messages = 1, .writes = 0, .proposals = 0, .crashes = 0, .changes = 1}},
    // The answer stays in flight while an entry is committed.
    {Bug("late-read-answer-taken"),
     {.terms = 1, .messages = 2, .writes = 0, .crashes = 0, .reads = 2}},
    {Bug("vote-before-noop"),
     {.terms = 3, .messages = 1, .writes = 0, .crashes = 0, .reads = 1},
     false},
    // The leader must reach both its successor and the learner that asks.
    {Bug("any-question-is-vote"),
     {.messages = 2,
      .writes = 0,
      .proposals = 0,
      .crashes = 0,
      .reads = 1,
      .changes = 1,
      .learners = true},
     false},
});

void PrintTo(const Hunt& hunt, std::ostream* out) {
  *out << hunt.bug.name();
}

class Planted : public testing::TestWithParam<Hunt> {
 protected:
  void SetUp() override { plant(GetParam().bug); }
  void TearDown() override { plant(std::nullopt); }
};

TEST_P(Planted, IsFoundByStorms) {
  if (!GetParam().by_storms) GTEST_SKIP() << "only the explorer finds this bug";
  const std::string broken = broken_by_storms();
  EXPECT_NE(broken, "");
  RecordProperty("broken", broken);
}

std::string replay(const std::string& script) {
  const ChecksThrow checks_throw;
  std::istringstream in(script);
  return Script::run(in, "counterexample");
}

TEST_P(Planted, IsFoundByTheExplorer_AndItsScriptShowsIt) {
  explore::Explorer explorer(GetParam().bounds);
  const auto report = explorer.run([](const explore::Stats&) { return true; });
  ASSERT_TRUE(report.counterexample);
  RecordProperty("broken", report.counterexample->property);
  const std::string script = explore::script_of(*report.counterexample, explorer.model());
  SCOPED_TRACE(script);
  const std::string failure = replay(script);
  const bool is_check = failure.find("CHECK failed") != std::string::npos;
  EXPECT_TRUE(failure.empty() || is_check) << failure;
  plant(std::nullopt);
  const std::string without = replay(script);
  // Correct code must behave differently: it passes the CHECK, or departs from the script.
  EXPECT_FALSE(without.contains("CHECK failed")) << without;
  EXPECT_NE(without, failure);
}

INSTANTIATE_TEST_SUITE_P(Raft, Planted, testing::ValuesIn(kHunts), [](const auto& hunt) {
  std::string name = testing::PrintToString(hunt.param);
  std::ranges::replace(name, '-', '_');
  return name;
});

// Each of these bugs breaks no property, or only with messages that no core sends. So it is found
// by a script that was written for it.
void expect_found_by(Bug bug, const std::string& name) {
  const std::string dialogue = tests_folder() + "/raft/scripts/" + name;
  EXPECT_EQ(Script::run(dialogue), "");
  const ChecksThrow checks_throw;
  plant(bug);
  const std::string broken = Script::run(dialogue);
  EXPECT_NE(broken, "");
  testing::Test::RecordProperty("broken", broken);
  plant(std::nullopt);
}

// A correct leader always sends enough to cut off a follower's stale tail, unless more than
// kTermRunsMax terms lie in between. So the script has to inject a message.
TEST(PlantedCommitBeyondProof, IsFoundByItsDialogue) {
  expect_found_by(Bug("commit-beyond-proof"), "commit_bounded_by_what_was_proved.txt");
}

// If servers were added and removed one by one, this bug would lose committed entries. With joint
// consensus, the majorities of both memberships overlap, so the change only waits in vain.
TEST(PlantedChangeBeforeNoop, IsFoundByItsDialogue) {
  expect_found_by(Bug("change-before-noop"), "membership_first_change_waits.txt");
}

// In the storms and in the explorer, no node loses its data.
TEST(PlantedEmptyNodeVotes, IsFoundByItsDialogue) {
  expect_found_by(Bug("empty-node-votes"), "forgotten_is_no_vote.txt");
}

// The explorer has no leases, and in the storms no node is paused.
TEST(PlantedLeaseKeptOverPause, IsFoundByItsDialogue) {
  expect_found_by(Bug("lease-kept-over-pause"), "lease_counts_from_when_it_was_asked_for.txt");
}

// In a storm, such a node rarely votes early enough for a read to miss a write.
TEST(PlantedLeaseForgotten, IsFoundByItsDialogue) {
  expect_found_by(Bug("lease-forgotten"), "lease_promise_outlives_a_restart.txt");
}

TEST(NothingPlanted, NothingIsFoundByStorms) {
  EXPECT_EQ(broken_by_storms(), "");
}

TEST(NothingPlanted, NothingIsFoundByTheExplorer) {
  for (const Hunt& hunt : kHunts) {
    explore::Explorer explorer(hunt.bounds);
    const auto report =
        explorer.run([](const explore::Stats& stats) { return stats.states < 100'000; });
    EXPECT_FALSE(report.counterexample) << report.counterexample->property;
  }
}

}  // namespace
}  // namespace holdfast::raft
