#include "kv/machine.hpp"
#include "kv/request/transaction.hpp"
#include "kv/shard_commands/move_commands.hpp"
#include "kv/shard_commands/shard_commands.hpp"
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
  // Applies `commands` as import step `number`. Step 3 ends at replication offset 300, and so on.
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
  const auto& [id, offset, only_database, into_database] = restored->import_state().snapshot;
  EXPECT_EQ(id, "id");
  EXPECT_EQ(offset, 70u);
  EXPECT_EQ(only_database, 0u);
  EXPECT_FALSE(into_database);
  // The import tool of 0.3.0 sends IMPORT STEP without naming the source snapshot that it copies.
  // Such a step must clear the stored replication id, which belongs to an earlier snapshot.
  ASSERT_FALSE(transaction({{"IMPORT", "STEP", owner, "3", "3", "", "0", "0"}}).is_error());
  EXPECT_EQ(machine_.state().import_state().snapshot.replication_id, "");
}

class ImportingMasters : public Importing {
 protected:
  ImportingMasters() { EXPECT_FALSE(begin_with({"MASTERS", "0-99", "100-16383"}).is_error()); }
  Reply begin_with(Words words) {
    words.insert(words.begin(), {"IMPORT", "BEGIN", "redis://old:6379"});
    Reply reply = machine_.run(words);
    owner_ = state().owner;
    return reply;
  }
  // Like step(), for one of several source masters. `master` also serves as its replication id.
  Reply step_of(const std::string& master, int number, std::vector<Words> commands = {}) {
    const std::string text = std::to_string(number);
    commands.insert(commands.begin(), {"IMPORT", "STEP", std::to_string(owner_), text, text, master,
                                       text + "00", "0", "MASTER", master});
    return transaction(commands);
  }
  const ImportState& state() { return machine_.state().import_state(); }
};

TEST_F(ImportingMasters, EachMaster_HasItsOwnNumbersAndPosition) {
  ASSERT_FALSE(step_of("0", 1, {{"INCR", "a"}}).is_error());
  ASSERT_FALSE(step_of("0", 2, {{"INCR", "a"}}).is_error());
  EXPECT_EQ(state().phase_name(), "copying");
  EXPECT_TRUE(has(step_of("1", 2), "IMPORTAT 0"));
  ASSERT_FALSE(step_of("1", 1, {{"INCR", "b"}}).is_error());
  EXPECT_EQ(state().phase_name(), "following");
  EXPECT_TRUE(has(step_of("2", 1), "syntax error"));
  EXPECT_TRUE(has(step(1, {}), "syntax error"));

  auto restored = state_from(snapshot_of(machine_.state()));
  ASSERT_TRUE(restored);
  EXPECT_EQ(restored->digest(), machine_.state().digest());
  machine_.state() = std::move(*restored);
  EXPECT_TRUE(has(step_of("0", 2), "IMPORTAT 2"));
  EXPECT_TRUE(has(machine_.run({"IMPORT", "END", "0", "200"}), "syntax error"));
  EXPECT_TRUE(has(machine_.run({"IMPORT", "END", "0", "200", "1", "101"}), "IMPORTBEHIND"));
  EXPECT_EQ(machine_.run({"IMPORT", "END", "0", "200", "1", "100"}), n(1));
  EXPECT_EQ(machine_.run({"INCR", "a"}), n(3));
}

TEST_F(ImportingMasters, OneMasterIsSilent_TheImportCountsAsStalled) {
  const std::uint64_t begun_ms = state().stepped_ms;
  machine_.now_ms += 1000;
  ASSERT_FALSE(step_of("0", 1).is_error());
  EXPECT_EQ(state().stepped_ms, begun_ms);
  ASSERT_FALSE(step_of("1", 1).is_error());
  EXPECT_EQ(state().stepped_ms, begun_ms + 1000);
}

TEST_F(ImportingMasters, TakeOver_KeepsThePositionsOnlyForTheSameMasters) {
  ASSERT_FALSE(step_of("1", 1, {{"SET", "a", "1"}}).is_error());
  EXPECT_TRUE(has(begin_with({}), "NOTEMPTY"));
  EXPECT_TRUE(has(begin_with({"MASTERS", "0-98", "99-16383"}), "NOTEMPTY"));
  ASSERT_FALSE(begin_with({"MASTERS", "0-99", "100-16383"}).is_error());
  EXPECT_EQ(state().masters.at(1).progress.offset, 100u);
  EXPECT_EQ(state().masters.at(1).progress.writes, 0u);
  ASSERT_FALSE(begin_with({"REPLACE", "MASTERS", "0-99", "100-16383"}).is_error());
  EXPECT_EQ(state().masters.at(1).progress.replication_id, "");
}

TEST_F(ImportingMasters, Flush_DeletesOneSlotAndIsUndoneWithItsStep) {
  const std::string slot = std::to_string(key_slot("a"));
  ASSERT_FALSE(
      step_of("1", 1, {{"MSET", "a", "x", "{a}1", "x", "b", "x"}, {"COPY", "a", "a", "DB", "2"}})
          .is_error());
  EXPECT_TRUE(machine_.run({"IMPORT", "FLUSH", slot}).is_error());
  EXPECT_TRUE(step_of("1", 2, {{"IMPORT", "FLUSH", slot, "ALL"}, {"INCR", "b"}}).is_error());
  EXPECT_TRUE(has(step_of("1", 2, {{"IMPORT", "FLUSH", "16384"}}), "syntax error"));
  EXPECT_EQ(machine_.read({"DBSIZE"}), n(3));
  ASSERT_FALSE(step_of("1", 2, {{"IMPORT", "FLUSH", slot}}).is_error());
  EXPECT_EQ(machine_.read({"EXISTS", "a", "{a}1"}), n(0));
  EXPECT_EQ(machine_.state().keyspace(2).size(), 1u);
  ASSERT_FALSE(step_of("1", 3, {{"IMPORT", "FLUSH", slot, "ALL"}}).is_error());
  EXPECT_EQ(machine_.state().keyspace(2).size(), 0u);
  EXPECT_EQ(machine_.read({"GET", "b"}), b("x"));
}

TEST(ImportCommands, OnAShard_ExcludeMovesOfSlots) {
  Machine machine;
  machine.raise_rules();
  const auto group = [](std::uint64_t id) {
    return ShardGroup{id, id, {{NodeId(1), "peer:1", "client:1", "shard:1"}}}.encoded();
  };
  const auto meet = [&](std::uint64_t other) {
    return machine.run(
        {std::string(kMeetShard), "1", group(1), std::to_string(other), group(other)});
  };
  const Words plan{std::string(kPlanMoves), "100", "1000", "0", "99", "2"};
  const Words cancel(plan.begin(), plan.begin() + 3);
  const auto begin = [&](const std::string& slots) {
    return machine.run({"IMPORT", "BEGIN", "redis://old:6379", "SLOTS", slots});
  };
  ASSERT_EQ(meet(2), kOk);
  EXPECT_TRUE(error_of(machine.run({"IMPORT", "BEGIN", "redis://old:6379"})).contains("SLOTS"));
  EXPECT_TRUE(error_of(begin("100-16383")).contains("are moving"));
  ASSERT_FALSE(machine.run(plan).is_error());
  EXPECT_TRUE(error_of(begin("0-16383")).contains("are moving"));
  ASSERT_FALSE(machine.run({std::string(StartMove::kName), "0", "99", "2"}).is_error());
  const std::string step = std::to_string(machine.state().shards().moves.outgoing->step.value());
  ASSERT_FALSE(machine.run(cancel).is_error());
  EXPECT_TRUE(error_of(begin("0-16383")).contains("are moving"));
  ASSERT_EQ(machine.run({std::string(AbortMove::kName), step}), kOk);

  ASSERT_FALSE(begin("0-16383").is_error());
  EXPECT_TRUE(error_of(machine.run(plan)).contains("follows an import"));
  EXPECT_TRUE(error_of(meet(3)).contains("follows an import"));
  EXPECT_TRUE(error_of(machine.run({std::string(BeginMove::kName), "2", "7", "0", "2", "0", "99",
                                    "6", "0"}))
                  .contains("follows an import"));
  EXPECT_EQ(machine.run({"IMPORT", "END"}), n(1));
  EXPECT_FALSE(machine.run(plan).is_error());
}

TEST(ImportCommands, UnderTheRulesOfRelease3_RememberNothing) {
  Machine machine;
  machine.raise_rules(feature::kImport.since);
  EXPECT_EQ(machine.run({"IMPORT", "BEGIN", "redis://old:6379", "IF", "none", "0"}),
            Reply::error("ERR syntax error"));
  EXPECT_EQ(machine.run({"IMPORT", "BEGIN", "redis://old:6379", "MASTERS", "0-99", "100-16383"}),
            Reply::error("ERR syntax error"));
  ASSERT_FALSE(machine.run({"IMPORT", "BEGIN", "redis://old:6379"}).is_error());
  TransactionWords step(0);
  step.command(views({"IMPORT", "STEP", "1", "1", "1", "", "0", "0", "SNAPSHOT", "id", "70"}));
  EXPECT_TRUE(error_of(machine.run(step.words())).contains("syntax error"));
  EXPECT_EQ(machine.run({"IMPORT", "END"}), n(1));
  EXPECT_EQ(machine.state().import_state().source, "");
}

TEST(ImportCommands, IntoADatabase_NeedsItsFeatureAndOnlyThatDatabaseEmpty) {
  Machine machine;
  const auto begin = [&](const char* database) {
    return machine.run({"IMPORT", "BEGIN", "redis://old:6379", "INTO", database});
  };
  machine.raise_rules(feature::kShards.since);
  EXPECT_TRUE(begin("1023").is_error());
  machine.raise_rules();
  ASSERT_FALSE(machine.run({"SET", "a", "1"}).is_error());
  EXPECT_TRUE(begin("0").is_error());
  ASSERT_FALSE(begin("1023").is_error());
  auto restored = state_from(snapshot_of(machine.state()));
  ASSERT_TRUE(restored);
  EXPECT_EQ(restored->digest(), machine.state().digest());
  EXPECT_EQ(restored->import_state().snapshot.into_database, 1023u);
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
