#include "kv/machine.hpp"
#include "kv/request/transaction.hpp"
#include "kv/snapshots.hpp"

namespace holdfast::kv {
namespace {

class Importing : public testing::Test {
 protected:
  Importing() {
    machine_.raise_rules();
    begin();
  }
  void begin() {
    ASSERT_FALSE(machine_.run({"IMPORT", "BEGIN", "redis://old:6379"}).is_error());
    owner_ = machine_.state().import_state().owner;
  }
  Reply transaction(const std::vector<Words>& commands) {
    TransactionWords words(0);
    for (const Words& command : commands) words.command(views(command));
    return machine_.run(words.words());
  }
  // Write number n ends at the offset 100 n.
  Reply step(int number, std::vector<Words> commands) {
    const std::string text = std::to_string(number);
    commands.insert(commands.begin(),
                    {"IMPORT", "STEP", std::to_string(owner_), text, text, "id", text + "00", "0"});
    return transaction(commands);
  }
  static bool has(const Reply& reply, std::string_view text) {
    return error_of(reply).contains(text);
  }

  Machine machine_;
  std::uint64_t owner_ = 0;
};

TEST_F(Importing, OtherWriters_AreRefusedUntilTheEnd) {
  EXPECT_TRUE(has(machine_.run({"SET", "a", "1"}), "READONLY this cluster follows redis://old"));
  EXPECT_TRUE(has(machine_.run({"EVAL", "return redis.call('INCR', 'a')", "0"}), "READONLY"));
  EXPECT_TRUE(has(transaction({{"GET", "a"}, {"FLUSHALL"}}), "EXECABORT"));
  EXPECT_EQ(machine_.run({"EVAL", "return redis.call('EXISTS', 'a')", "0"}), n(0));
  EXPECT_EQ(machine_.run({"IMPORT", "END"}), n(1));
  EXPECT_EQ(machine_.run({"SET", "a", "1"}), kOk);
  EXPECT_TRUE(has(step(1, {{"DEL", "a"}}), "IMPORTENDED"));
  EXPECT_TRUE(has(machine_.run({"IMPORT", "BEGIN", "redis://old:6379"}), "NOTEMPTY"));
}

TEST_F(Importing, RepeatedEarlyOrForeignStep_IsNotExecuted) {
  ASSERT_FALSE(step(1, {{"INCR", "a"}}).is_error());
  EXPECT_TRUE(has(step(1, {{"INCR", "a"}}), "IMPORTAT 1"));
  EXPECT_TRUE(has(step(3, {{"INCR", "a"}}), "IMPORTAT 1"));
  const std::uint64_t first_owner = owner_;
  begin();
  EXPECT_EQ(machine_.state().import_state().offset, 100u);
  owner_ = first_owner;
  EXPECT_TRUE(has(step(1, {{"INCR", "a"}}), "IMPORTTAKEN"));
  EXPECT_EQ(machine_.read({"GET", "a"}), b("1"));
}

TEST_F(Importing, ErrorInAStep_UndoesItsWritesAndItsPosition) {
  EXPECT_TRUE(has(step(1, {{"SET", "a", "x"}, {"INCR", "a"}}), "(command 3)"));
  EXPECT_EQ(machine_.read({"EXISTS", "a"}), n(0));
  EXPECT_EQ(machine_.state().import_state().offset, 0u);
}

TEST_F(Importing, PassedDeadlines_TakeEffectOnlyAtTheEnd) {
  ASSERT_FALSE(step(1, {{"SET", "a", "1", "PXAT", "5"},
                        {"SET", "b", "1", "PX", "10"},
                        {"HSETEX", "h", "PXAT", "5", "FIELDS", "1", "f", "1"}})
                   .is_error());
  EXPECT_EQ(machine_.read({"PEXPIRETIME", "b"}), n(1'000'010));
  machine_.now_ms += 1000;
  EXPECT_EQ(machine_.state().next_expiry_ms(), std::nullopt);
  ASSERT_FALSE(step(2, {{"INCR", "a"}, {"PERSIST", "a"}, {"HINCRBY", "h", "f", "1"}}).is_error());
  EXPECT_EQ(machine_.read({"HGET", "h", "f"}), b("2"));
  EXPECT_TRUE(has(machine_.run({"IMPORT", "END", "id", "201"}), "IMPORTBEHIND"));
  EXPECT_TRUE(has(machine_.run({"IMPORT", "END", "other", "200"}), "IMPORTBEHIND"));
  EXPECT_EQ(machine_.run({"IMPORT", "END", "id", "200"}), n(1));
  EXPECT_EQ(machine_.read({"GET", "a"}), b("2"));
  EXPECT_EQ(machine_.read({"EXISTS", "b", "h"}), n(0));
  EXPECT_EQ(machine_.state().next_expiry_ms(), 5u);
}

TEST_F(Importing, StateFromASnapshot_GoesOnAtTheSamePosition) {
  ASSERT_FALSE(step(1, {{"SET", "a", "1", "PXAT", "5"}}).is_error());
  auto restored = state_from(snapshot_of(machine_.state()));
  ASSERT_TRUE(restored);
  EXPECT_EQ(restored->digest(), machine_.state().digest());
  machine_.state() = std::move(*restored);
  EXPECT_TRUE(has(machine_.run({"DEL", "a"}), "READONLY"));
  ASSERT_FALSE(step(2, {{"INCR", "a"}}).is_error());
  EXPECT_EQ(machine_.read({"GET", "a"}), b("2"));
}

TEST_F(Importing, EndedImport_IsRememberedThroughASnapshot) {
  ASSERT_FALSE(machine_.run({"IMPORT", "BEGIN", "redis://new:6379"}).is_error());
  begin();
  ASSERT_FALSE(step(1, {{"SET", "a", "1"}}).is_error());
  EXPECT_EQ(machine_.run({"IMPORT", "END"}), n(1));
  auto restored = state_from(snapshot_of(machine_.state()));
  ASSERT_TRUE(restored);
  EXPECT_EQ(restored->digest(), machine_.state().digest());
  EXPECT_EQ(restored->import_state().source, "redis://old:6379");
  EXPECT_EQ(restored->import_state().earlier_sources, std::vector<std::string>{"redis://new:6379"});
  EXPECT_EQ(restored->import_state().phase_name(), "none");
  EXPECT_TRUE(has(machine_.run({"IMPORT", "END", "id", "100"}), "IMPORTBEHIND"));
}

TEST_F(Importing, StepOfACopy_NamesItsSnapshotButNoPositionToResumeAt) {
  const std::string owner = std::to_string(owner_);
  ASSERT_FALSE(transaction({{"IMPORT", "STEP", owner, "1", "1", "", "0", "0", "SNAPSHOT", "id",
                             "70", "ONLY", "0"}})
                   .is_error());
  EXPECT_TRUE(has(machine_.run({"IMPORT", "END", "id", "70"}), "IMPORTBEHIND"));
  ASSERT_FALSE(step(2, {}).is_error());
  auto restored = state_from(snapshot_of(machine_.state()));
  ASSERT_TRUE(restored);
  EXPECT_EQ(restored->digest(), machine_.state().digest());
  const auto& [id, offset, only_database] = restored->import_state().snapshot;
  EXPECT_EQ(id, "id");
  EXPECT_EQ(offset, 70u);
  EXPECT_EQ(only_database, 0u);
  // The tool of 0.3.0 names no snapshot, so the old name must not stay for its copy.
  ASSERT_FALSE(transaction({{"IMPORT", "STEP", owner, "3", "3", "", "0", "0"}}).is_error());
  EXPECT_EQ(machine_.state().import_state().snapshot.replication_id, "");
}

TEST(ImportCommands, UnderTheRulesOfRelease3_RememberNothing) {
  Machine machine;
  machine.raise_rules(feature::kImport.since);
  EXPECT_EQ(machine.run({"IMPORT", "BEGIN", "redis://old:6379", "IF", "none", "0"}),
            Reply::error("ERR syntax error"));
  ASSERT_FALSE(machine.run({"IMPORT", "BEGIN", "redis://old:6379"}).is_error());
  TransactionWords step(0);
  step.command(views({"IMPORT", "STEP", "1", "1", "1", "", "0", "0", "SNAPSHOT", "id", "70"}));
  EXPECT_TRUE(error_of(machine.run(step.words())).contains("syntax error"));
  EXPECT_EQ(machine.run({"IMPORT", "END"}), n(1));
  EXPECT_EQ(machine.state().import_state().source, "");
}

TEST(ImportCommands, UnderOlderRules_AreRefused) {
  Machine machine;
  machine.raise_rules(feature::kCollections.since);
  EXPECT_EQ(machine.run({"IMPORT", "BEGIN", "redis://old:6379"}), not_in_force("IMPORT"));
  EXPECT_EQ(machine.run({"ZUNIONSTORE", "a", "1", "b", "AGGREGATE", "COUNT"}),
            Reply::error("ERR syntax error"));
}

}  // namespace
}  // namespace holdfast::kv
