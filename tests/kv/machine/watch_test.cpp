// Tests WATCH of a key that is missing.

#include <gtest/gtest.h>

#include "kv/machine.hpp"
#include "kv/request/transaction.hpp"
#include "kv/snapshots.hpp"
#include "kv/store/removed_keys.hpp"
#include "sim/state_checks.hpp"

namespace holdfast::kv {
namespace {

class WatchOfMissingKey : public testing::Test {
 protected:
  void SetUp() override {
    machine.raise_rules();
    machine.run({"SET", "{t}old", "v"});
    watch();
  }
  void watch() {
    const Reply reply = machine.read({std::string(kVersions), "{t}key"});
    const auto version = std::get<std::int64_t>(std::get<Reply::Array>(reply.value).at(0).value);
    TransactionWords words(1);
    words.watch("{t}key", static_cast<std::uint64_t>(version));
    exec = words.words();
  }
  bool is_executed() { return machine.run(exec) != Reply::null_array(); }
  // Returns a script that creates and deletes other keys of the same slot.
  static std::string churn(std::size_t count) {
    return "for i = 1, " + std::to_string(count) +
           " do redis.call('set', '{t}' .. i, 1) redis.call('del', '{t}' .. i) end ";
  }

  Machine machine;
  Words exec;
};

TEST_F(WatchOfMissingKey, OtherKeysAreDeletedExpireOrAreFlushed_IsExecuted) {
  machine.run_all({{"DEL", "{t}old"}, {"SET", "{t}a", "v", "PX", "5"}, {"SET", "{t}b", "v"}});
  machine.now_ms += 10;
  machine.run({"FLUSHALL"});
  EXPECT_TRUE(is_executed());
}

TEST_F(WatchOfMissingKey, KeyWasThereMeanwhile_Fails) {
  const std::vector<std::vector<Words>> ends = {{{"DEL", "{t}key"}},
                                                {{"PEXPIRE", "{t}key", "5"}},
                                                {{"RENAME", "{t}key", "other"}},
                                                {{"MOVE", "{t}key", "1"}},
                                                {{"FLUSHDB"}},
                                                {{"SWAPDB", "0", "2"}}};
  for (const auto& end : ends) {
    watch();
    machine.run({"SET", "{t}key", "v"});
    machine.run_all(end);
    machine.now_ms += 10;
    EXPECT_FALSE(is_executed()) << end[0][0];
    watch();
    machine.run({"EVAL", churn(1), "0"});
    EXPECT_TRUE(is_executed()) << end[0][0];
  }
}

TEST_F(WatchOfMissingKey, MoreRemovalsThanAreKept_Fails) {
  machine.run({"EVAL", churn(RemovedKeys::kKept), "0"});
  EXPECT_TRUE(is_executed());
  machine.run({"EVAL", churn(RemovedKeys::kKept), "0"});
  EXPECT_FALSE(is_executed());
}

TEST_F(WatchOfMissingKey, UndoneRequest_LeavesNoTrace) {
  machine.run({"DEL", "{t}old"});
  const std::uint64_t before = sim::digest_of_data(machine.state());
  const std::string too_long = "redis.call('setrange', 'long', 2^21, 'x')";
  const std::string create = "redis.call('set', '{t}key', 1) redis.call('flushall') ";
  EXPECT_TRUE(
      machine.run({"EVAL", create + churn(2 * RemovedKeys::kKept) + too_long, "0"}).is_error());
  EXPECT_EQ(sim::digest_of_data(machine.state()), before);
  EXPECT_TRUE(is_executed());
}

// One replica applies a DEL before kWatchOfMissingKeys is active. The other loads a snapshot, which
// has no record of that DEL. Their digests must still agree once the feature is active.
TEST(RemovedKeysOfReplicas, SnapshotsUnderOldAndNewRules_GiveOneDigest) {
  Machine machine;
  machine.raise_rules(feature::kWatchOfMissingKeys.since - 1);
  machine.run_all({{"MSET", "a", "1", "b", "1"}, {"DEL", "a"}});
  StateMachine other = state_from(snapshot_of(machine.state())).value();
  EntryText entry(machine.now_ms);
  entry.raise_rules(kRules).commands(1, 1, 3, {{"DEL", "b"}});
  const Index index(other.applied_index().value() + 1);
  RecordedEvents events;
  machine.state().apply(index, entry.bytes(), events);
  other.apply(index, entry.bytes(), events);
  EXPECT_EQ(other.key_count(), 0U);
  EXPECT_EQ(other.digest(), machine.state().digest());
  EXPECT_EQ(digest_of(snapshot_of(other)), other.digest());
}

}  // namespace
}  // namespace holdfast::kv
