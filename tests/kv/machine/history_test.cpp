#include <gtest/gtest.h>

#include <algorithm>

#include "kv/machine.hpp"
#include "kv/snapshots.hpp"

// See State::history.

namespace holdfast::kv {
namespace {

constexpr std::uint64_t kInterval = 4;
constexpr Limits kLimits{.checkpoint_interval = kInterval};

// A replica that applies log entries with one command each.
class Replica {
 public:
  explicit Replica(StateMachine initial) : state(std::move(initial)) {}
  static Replica with_history() {
    Replica replica{StateMachine(kLimits)};
    replica.apply(EntryText(1000).open(1, 7).raise_rules(kRules));
    return replica;
  }

  void run(const Words& words) { apply(EntryText(1000).commands(1, 1, next_seq(), {words})); }
  void apply(const EntryText& entry) {
    RecordedEvents events;
    state.apply(state.applied_index().next(), entry.bytes(), events);
  }
  // Runs SET until the next checkpoint, and returns its digest.
  std::uint64_t next_digest() {
    do {
      run({"SET", "next", "value"});
    } while (!state.digest_to_compare());
    return *state.digest_to_compare();
  }
  Replica from_snapshot(const std::string& value = "", const std::string& damaged = "") {
    Chunks chunks = snapshot_of(state);
    for (std::string& chunk : chunks) {
      if (const auto at = value.empty() ? value.npos : chunk.find(value); at != value.npos) {
        chunk.replace(at, value.size(), damaged);
      }
    }
    return Replica(*state_from(chunks, kLimits));
  }

  StateMachine state;

 private:
  std::uint64_t next_seq() const { return state.progress_of(NodeId(1)).next_seq; }
};

TEST(History, ReplicasFromTheLogAndFromASnapshot_HaveTheSameDigests) {
  Replica one = Replica::with_history();
  one.run({"SET", "k", "value"});
  Replica other = one.from_snapshot();
  std::size_t checkpoints = 0;
  for (int i = 0; i < 20; ++i) {
    for (Replica* replica : {&one, &other}) replica->run({"APPEND", "k" + std::to_string(i), "v"});
    EXPECT_EQ(one.state.digest_to_compare(), other.state.digest_to_compare());
    if (one.state.digest_to_compare()) ++checkpoints;
  }
  EXPECT_EQ(checkpoints, 20 / kInterval);
}

TEST(History, DamagedValue_IsNoticedAtTheNextCheckpointAndForEver) {
  Replica healthy = Replica::with_history();
  healthy.run({"SET", "k", "value"});
  Replica damaged = healthy.from_snapshot("value", "valve");
  EXPECT_NE(healthy.next_digest(), damaged.next_digest());
  for (Replica* replica : {&healthy, &damaged}) replica->run({"DEL", "k"});
  EXPECT_NE(healthy.next_digest(), damaged.next_digest());
}

TEST(History, DamagedValueInLargeData_IsNoticedAfterSomeCheckpoints) {
  Replica healthy = Replica::with_history();
  const auto value = [](int number) { return std::to_string(number) + std::string(50'000, 'x'); };
  for (int i = 100; i < 200; ++i) healthy.run({"SET", "k" + std::to_string(i), value(i)});
  for (const int victim : {100, 150, 199}) {
    Replica damaged = healthy.from_snapshot(value(victim), value(victim + 1));
    Replica other = healthy.from_snapshot();
    int checkpoints = 1;
    // The data has 5 MB, and each checkpoint reads 1 MB.
    while (checkpoints <= 6 && other.next_digest() == damaged.next_digest()) ++checkpoints;
    EXPECT_LE(checkpoints, 6) << victim;
  }
}

TEST(History, DamagedValueInAnotherDatabase_IsNoticedAfterSomeCheckpoints) {
  Replica healthy = Replica::with_history();
  for (const char* database : {"2", "5"}) healthy.run({"|db", database, "SET", "k", "value"});
  healthy.run({"|db", "5", "SET", "k", "other"});
  Replica other = healthy.from_snapshot();
  Replica damaged = healthy.from_snapshot("other", "otter");
  int checkpoints = 1;
  // Each checkpoint reads one of the three databases.
  while (checkpoints <= 3 && other.next_digest() == damaged.next_digest()) ++checkpoints;
  EXPECT_LE(checkpoints, 3);
}

TEST(History, OtherEntryWithTheSameResult_IsNoticed) {
  Replica one = Replica::with_history();
  Replica other = one.from_snapshot();
  one.run({"SET", "k", "v"});
  other.run({"set", "k", "v"});
  EXPECT_NE(one.next_digest(), other.next_digest());
}

TEST(History, BeforeTheRulesThatHaveIt_ThereIsNoDigest) {
  StateMachine state(kLimits);
  RecordedEvents events;
  for (std::uint64_t i = 1; i <= 2 * kInterval; ++i) {
    state.apply(Index(i), EntryText().bytes(), events);
    EXPECT_EQ(state.digest_to_compare(), std::nullopt);
  }
}

}  // namespace
}  // namespace holdfast::kv
