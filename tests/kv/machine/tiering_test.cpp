#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "kv/cold/cooler.hpp"
#include "kv/cold/damage.hpp"
#include "kv/cold/needed_values.hpp"
#include "kv/random_changes.hpp"
#include "kv/shards/slot_copier.hpp"
#include "kv/snapshots.hpp"
#include "kv/steps.hpp"
#include "kv/store/moving_keys.hpp"
#include "kv/store/snapshot_chunk.hpp"
#include "kv/tiered_machine.hpp"
#include "sim/state_checks.hpp"

// Compares a state machine whose values are cold with one that has them in memory.

namespace holdfast::kv {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

TEST(Cooling, ValuesHaveArrived_OnlyTheirUnusedOnesAreTakenUnlessTheyAreFew) {
  TieredMachine machine;
  const std::string value(4096, 'x');
  machine.run({"SET", "{a}old", value});
  for (const std::string_view key : {"{a}arrived", "{a}used"})
    stage_key(machine.state().keyspace_to_change(0), {.key = key, .value = value, .revision = 1});
  machine.run({"APPEND", "{a}used", "y"});
  const auto taken_in_a_pass = [&](std::uint64_t arrived_bytes_min) {
    CoolingBatch batch;
    const CoolingChoice choice{.arrived_bytes_min = arrived_bytes_min};
    while (!machine.state().cooler().collect_unused(choice, UINT64_MAX, batch)) continue;
    EXPECT_TRUE(batch.write(machine.storage));
    machine.state().cooler().finish(batch);
    std::multiset<std::string> keys;
    for (const CoolingBatch::Item& item : batch.items) keys.insert(item.key);
    return keys;
  };
  EXPECT_THAT(taken_in_a_pass(0), testing::ElementsAre("{a}arrived"));
  stage_key(machine.state().keyspace_to_change(0), {.key = "{b}", .value = value, .revision = 1});
  EXPECT_THAT(taken_in_a_pass(1 << 20), testing::ElementsAre("{b}"));
  EXPECT_THAT(taken_in_a_pass(1 << 20), testing::UnorderedElementsAre("{a}old", "{a}used"));
}

// The script uses up the entry's allowance before it meets the unreadable value.
TEST(Tiering, RequestIsTriedAgainAfterAHalt_TheAllowanceDoesNotCutItOff) {
  TieredMachine machine;
  machine.run({std::string(kSetRoom), "1", "1048576", "1000000000", "1", "1"});
  for (int i = 1; i <= 6; ++i) machine.run({"SETRANGE", std::to_string(i), "49999", "x"});
  machine.cool();
  machine.file().failing_read = machine.file().reads + 6;
  int halts = 0;
  machine.when_halted = [&] { ++halts; };
  machine.run_all(
      {{"SET", "a", "1"}, {"EVAL", "for i = 1, 6 do redis.call('APPEND', i, 'y') end", "0"}});
  EXPECT_EQ(halts, 1);
  EXPECT_EQ(machine.read({"STRLEN", "6"}), Reply::integer(50'001));
}

// Returns single commands, a transaction or a script.
std::vector<Words> requests_of(RandomChanges& random) {
  std::vector<Words> commands = random.next(6);
  if (random.one_in(3)) return {transaction_of(commands)};
  return random.one_in(3) ? std::vector<Words>{script_of(commands)} : commands;
}

void expect_equal_keys(TieredMachine& cold, TieredMachine& hot) {
  for (const char type : std::string_view("slhtzxjb")) {
    const std::string key = type + std::to_string(cold.now_ms % 3);
    for (const Words& words : {Words{"DUMP", key}, {"TYPE", key}, {"OBJECT", "ENCODING", key}})
      EXPECT_EQ(cold.read(words), hot.read(words)) << words[0] << " " << key;
  }
}

TEST(Tiering, RandomChanges_HaveTheSameResultsOnColdValuesAlsoIfReadsFail) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    RandomChanges random(seed);
    TieredMachine cold, hot;
    int halts = 0;
    cold.when_halted = [&] { ++halts; };
    for (Machine* machine : {&cold, &hot}) {
      if (seed % 2 == 0) machine->run({"FEED", "CREATE", "feed", "", "VALUES", "1000"});
    }
    for (int round = 0; round < 300; ++round) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", round " + std::to_string(round));
      hot.now_ms = ++cold.now_ms;
      // The values of this batch may change before its stubs arrive.
      const CoolingBatch late = random.one_in(4) ? cold.write_all() : CoolingBatch();
      const std::vector<Words> requests = requests_of(random);
      cold.file().failing_read = cold.file().reads + static_cast<std::uint64_t>(round % 4);
      ASSERT_EQ(cold.run_all(requests), hot.run_all(requests));
      cold.file().failing_read = 0;
      cold.state().cooler().finish(late);
      if (!random.one_in(4)) cold.cool();
      const std::uint64_t reads = cold.file().reads;
      ASSERT_EQ(cold.state().digest(), hot.state().digest());
      ASSERT_EQ(cold.file().reads, reads);
      ASSERT_EQ(cold.state().work_of_last_entry(), hot.state().work_of_last_entry());
      ASSERT_EQ(cold.state().footprint(), hot.state().footprint());
      ASSERT_EQ(cold.state().footprint_on_disk(), hot.state().footprint_on_disk());
      ASSERT_TRUE(sim::has_right_account(cold.state()));
      expect_equal_keys(cold, hot);
      cold.file().loaded_values().trim();
    }
    EXPECT_GT(halts, 10);
  }
}

TEST(Tiering, Snapshot_ReadsNoValueAndBecomesABackupWithAll) {
  RandomChanges random(1);
  TieredMachine machine;
  for (int round = 0; round < 40; ++round) {
    machine.run_all(random.next(20));
    machine.cool();
    const std::uint64_t reads = machine.file().reads;
    Chunks chunks = snapshot_of(machine.state(), 300);
    if (machine.state().take_snapshot_files().empty()) continue;
    chunks.push_back(chunk_of_files(std::vector<ListedFile>{{1, 1 << 30}}));

    StateBuilder builder({}, {.storage = &machine.storage});
    for (const std::string& chunk : chunks) ASSERT_TRUE(builder.add(chunk));
    EXPECT_EQ(builder.finish().value().digest(), machine.state().digest());
    EXPECT_EQ(machine.file().reads, reads);
    EXPECT_FALSE(state_from(chunks)) << "stubs without their files";

    EXPECT_EQ(digest_of(machine.backup_from(chunks)), machine.state().digest());
  }
  EXPECT_GT(machine.file().reads, 100U);
}

TEST(Tiering, UnreadableValue_IsAnErrorUntilAPeersCopyArrives) {
  TieredMachine machine, peer;
  for (TieredMachine* one : {&machine, &peer}) one->run({"HSET", "key", "field", "value"});
  machine.cool();
  machine.file().records.at(0) = "another value";
  EXPECT_THAT(error_of(machine.read({"HGET", "key", "field"})), StartsWith("TRYAGAIN"));
  EXPECT_EQ(machine.read({"EXISTS", "key"}), n(1));

  const DamagedValue damaged = machine.file().loaded_values().take_damage().at(0);
  const WantedRecord wanted{"key", damaged.summary};
  EXPECT_FALSE(machine.state().repairs().repair(damaged, "another value"));
  const auto record = peer.state().repairs().find_record(wanted);
  EXPECT_TRUE(machine.state().repairs().repair(damaged, record.value()));
  EXPECT_EQ(machine.read({"HGET", "key", "field"}), b("value"));

  peer.run({"HSET", "key", "field", "changed"});
  EXPECT_FALSE(peer.state().repairs().find_record(wanted));
}

TEST(Tiering, UnreadableValueIsReplacedAndThenChanged_IsNeverRead) {
  TieredMachine machine;
  machine.run({"SET", "key", std::string(10'000, 'x')});
  machine.cool();
  machine.run(transaction_of(
      {{"SET", "key", std::string(10'000, 'y')}, {"GET", "key"}, {"APPEND", "key", "z"}}));
  EXPECT_EQ(machine.file().reads, 0U);
  EXPECT_EQ(machine.read({"STRLEN", "key"}), n(10'001));
}

TEST(Tiering, StreamOfAFeed_CountsAsMemoryAndIsNeverCold) {
  TieredMachine machine;
  machine.run({"XADD", "other", "1-0", "field", std::string(50'000, 'x')});
  machine.cool();
  machine.run({"FEED", "CREATE", "feed", "key", "VALUES", "60000"});
  const std::uint64_t before = machine.state().footprint();
  machine.run({"SET", "key", std::string(50'000, 'x')});
  EXPECT_GT(machine.state().footprint(), before + 50'000);
  machine.run({"RENAME", "other", "feed"});
  machine.cool();
  EXPECT_FALSE(machine.state().keyspace(0).find("feed")->is_cold());
  machine.run({"FEED", "DROP", "feed"});
  EXPECT_TRUE(sim::has_right_account(machine.state()));
}

TEST(Tiering, LimitOfLoadedBytes_CountsHotValuesAlike) {
  TieredMachine cold, hot;
  for (TieredMachine* machine : {&cold, &hot}) {
    for (const char* key : {"a", "b", "c"}) machine->run({"SET", key, std::string(40'000, 'x')});
    if (machine == &cold) machine->cool();
    machine->memory = MemoryBudget::of(1 << 30, 0, 0);
    machine->memory->request_bytes_max = 100'000;
    const std::uint64_t before = sim::digest_of_data(machine->state());
    const Words all = script_of({{"APPEND", "a", "y"}, {"APPEND", "b", "y"}, {"BITCOUNT", "c"}});
    EXPECT_THAT(error_of(machine->run(all)), HasSubstr("data-tiering"));
    EXPECT_EQ(sim::digest_of_data(machine->state()), before);
    EXPECT_EQ(machine->run({"APPEND", "a", "y"}), n(40'001));
  }
}

// BullMQ's drain() and clean() read a field of each job, delete the job, and then add an event.
TEST(Tiering, ScriptReadsAndDeletesMoreThanTheLimit_WorksInAFullStore) {
  const std::string read_all = "for i = 1, 100 do redis.call('hget', i, 'parent') end ";
  const std::string clean =
      "for i = 1, 100 do redis.call('del', i) end redis.call('xadd', 'events', '*', 'a', 'b') ";
  TieredMachine cold, hot;
  for (TieredMachine* machine : {&cold, &hot}) {
    for (int job = 1; job <= 100; ++job)
      machine->run({"HSET", std::to_string(job), "data", std::string(10'000, 'x')});
    if (machine == &cold) machine->cool();
    machine->memory = MemoryBudget::of(1 << 30, 1 << 30, machine->state().footprint());
    machine->memory->request_bytes_max = 100'000;
    limit(*machine, kWorkSetting, 5);
    EXPECT_THAT(error_of(machine->run({"EVAL", read_all, "0"})), HasSubstr("ms of work"));
    limit(*machine, kWorkSetting, 50);
    const Words reading{"EVAL_RO", read_all, "0"};
    EXPECT_EQ(machine->read(reading, {.memory = *machine->memory}), kNull);
    EXPECT_EQ(machine->run({"EVAL", read_all + clean, "0"}), kNull);
    EXPECT_EQ(machine->state().key_count(), 1U);
  }
}

TEST(Tiering, RequestNamesKeysRepeatedly_EachColdValueCountsOnceForTheLimit) {
  TieredMachine machine;
  for (const char* key : {"a", "b", "c"}) machine.run({"SET", key, std::string(1000, 'x')});
  machine.cool();
  const Words words{"MGET", "a", "b", "a", "b", "a", "c"};
  std::string visited;
  machine.state().for_each_cold_record(
      parse_logged_call(views(words)), 3000,
      [&](const NeededRecord& record) { visited += record.entry.key(); });
  EXPECT_EQ(visited, "abc");
}

class LoadedCopies : public testing::Test {
 protected:
  static constexpr int kKeys = 100;

  LoadedCopies() {
    for (int key = 0; key < kKeys; ++key)
      machine.run({"SET", std::to_string(key), std::string(1000, 'x')});
    machine.cool();
  }
  const Entry& entry(int key) { return *machine.state().keyspace(0).find(std::to_string(key)); }
  // Reads each key in a turn of its own, and returns the number of reads of the disk.
  std::uint64_t read(int first, int end) {
    const std::uint64_t before = machine.file().reads;
    const std::uint64_t copy = ValueHold::bytes_of(entry(0).cold());
    for (int key = first; key < end; ++key) {
      loaded.begin_turn({.recent_bytes = 5 * copy, .frequent_bytes = 20 * copy});
      EXPECT_EQ(machine.read({"GETRANGE", std::to_string(key), "0", "0"}), Reply::bulk("x"));
    }
    return machine.file().reads - before;
  }
  void finish_reads() {
    for (ColdRead& read : loaded.take_reads()) {
      read.execute();
      loaded.finish(std::move(read));
    }
  }

  TieredMachine machine;
  LoadedValues& loaded = machine.file().loaded_values();
};

TEST_F(LoadedCopies, HotSetLargerThanTheRecentCopies_StaysDuringRepeatedScans) {
  EXPECT_EQ(read(0, 15), 15U);
  EXPECT_EQ(read(0, 15), 10U);  // five are still recent, and the others return as frequent ones
  EXPECT_EQ(read(0, 15), 0U);
  for (int scan = 0; scan < 3; ++scan) EXPECT_EQ(read(15, kKeys), 85U);
  EXPECT_EQ(read(0, 15), 0U);
}

TEST_F(LoadedCopies, HeldValue_IsReadOnceAndOutlastsTheLimits) {
  std::uint64_t account = 0;
  ValueHold first(&account), second(&account);
  first.add(entry(0).cold());
  second.add(entry(0).cold());
  EXPECT_FALSE(first.is_complete());
  finish_reads();
  EXPECT_TRUE(first.is_complete() && second.is_complete());
  EXPECT_EQ(machine.file().reads, 1U);
  first = ValueHold();
  read(1, kKeys);
  EXPECT_EQ(read(0, 1), 0U);
  second = ValueHold();
  loaded.begin_turn({});
  EXPECT_EQ(account + loaded.bytes(), 0U);
}

TEST_F(LoadedCopies, FailedFetch_IsReportedOnceWithoutAnotherRead) {
  ValueHold hold;
  hold.add(entry(0).cold());
  machine.file().failing_read = 1;
  finish_reads();
  EXPECT_TRUE(hold.is_complete());
  EXPECT_THAT(error_of(machine.read({"GET", "0"})), StartsWith("TRYAGAIN"));
  EXPECT_EQ(machine.file().reads, 1U);
  EXPECT_EQ(loaded.take_damage().size(), 1U);
  EXPECT_EQ(read(0, 1), 1U);
}

TEST_F(LoadedCopies, ValueChangesWhileItIsFetched_TheOldOneIsDropped) {
  ValueHold hold;
  hold.add(entry(1).cold());
  machine.run({"APPEND", "1", "y"});
  EXPECT_TRUE(hold.is_complete());
  finish_reads();
  EXPECT_EQ(machine.read({"GETRANGE", "1", "-1", "-1"}), Reply::bulk("y"));
  EXPECT_EQ(loaded.bytes(), 0U);
}

TEST_F(LoadedCopies, KeysAreCooledWhileAMoveAwaitsOthers_ItsChunkDoesNotBlock) {
  for (int key = 1; key < kKeys; ++key) machine.run({"APPEND", std::to_string(key), "y"});
  const std::uint64_t blocking_reads = loaded.counts().blocking_reads;
  const Keyspace& keyspace = machine.state().keyspace(0);
  SlotCopier copier{SlotSpan()};
  EXPECT_FALSE(copier.fetch_values(keyspace, 1 << 20));
  machine.cool();
  do {
    finish_reads();
  } while (!copier.fetch_values(keyspace, 1 << 20));
  EXPECT_NE(copier.next_chunk(keyspace, machine.state().kept_scripts(), 1 << 20), "");
  EXPECT_EQ(loaded.counts().blocking_reads, blocking_reads);
}

TEST_F(LoadedCopies, RecordIsCopiedToAnotherPlace_ItsCopyStays) {
  read(0, 1);
  machine.file().begin_emptying();
  CoolingBatch batch;
  while (!machine.state().cooler().collect_misplaced(false, UINT64_MAX, batch)) continue;
  const std::uint32_t offset = entry(0).cold().place.offset();
  ASSERT_TRUE(batch.write(machine.storage));
  machine.state().cooler().finish(batch);
  EXPECT_NE(entry(0).cold().place.offset(), offset);
  EXPECT_EQ(read(0, 1), 0U);
}

}  // namespace
}  // namespace holdfast::kv
