// Tests what lists and streams in parts read and write, and how much memory they keep.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <format>

#include "kv/cold/damage.hpp"
#include "kv/store/snapshot_chunk.hpp"
#include "kv/tiered_machine.hpp"
#include "sim/state_checks.hpp"

namespace holdfast::kv {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

constexpr std::uint64_t kJobs = 8000;

std::string job(std::uint64_t number) {
  return std::format("{:1000}", number);
}

// Adds jobs to the list "l" and the stream "x". The id of a job is its number plus one.
void add_jobs(Machine& machine, std::uint64_t first, std::uint64_t end) {
  for (std::uint64_t i = first; i < end; ++i)
    machine.run_all({{"RPUSH", "l", job(i)}, {"XADD", "x", std::to_string(i + 1), "f", job(i)}});
}

class Parts : public testing::Test {
 protected:
  Parts() {
    add_jobs(machine, 0, kJobs);
    machine.run({"XGROUP", "CREATE", "x", "g", "4000"});
    machine.run({"XREADGROUP", "GROUP", "g", "c", "COUNT", "10", "STREAMS", "x", ">"});
    machine.cool();
    loaded.begin_turn({});
  }

  std::uint64_t reads_of(const Words& words) {
    const std::uint64_t before = machine.file().reads;
    EXPECT_EQ(error_of(machine.run(words)), "(no error)");
    loaded.trim();
    return machine.file().reads - before;
  }
  void finish_reads() {
    for (ColdRead& read : loaded.take_reads()) {
      read.execute();
      loaded.finish(std::move(read));
    }
  }
  const Entry& entry(std::string_view key) { return *machine.state().keyspace(0).find(key); }

  TieredMachine machine;
  LoadedValues& loaded = machine.file().loaded_values();
};

TEST_F(Parts, CommandsThatReturnNoElement_ReadNothing) {
  for (const Words& words : {Words{"RPUSH", "l", "new"},
                             {"LPUSH", "l", "new"},
                             {"LLEN", "l"},
                             {"XADD", "x", "*", "f", "new"},
                             {"XLEN", "x"},
                             {"XACK", "x", "g", "4001", "4002"},
                             {"XPENDING", "x", "g"},
                             {"XINFO", "GROUPS", "x"},
                             {"COPY", "l", "other"},
                             {"RENAME", "x", "y"},
                             {"DEL", "l", "y"}})
    EXPECT_EQ(reads_of(words), 0U) << words[0];
}

TEST_F(Parts, IdOfTheLastEntry_IsKnownWithoutItsPart) {
  EXPECT_EQ(reads_of({"XSETID", "x", "9000"}), 0U);
}

TEST_F(Parts, FeedHasTheNameOfAnArgument_OnlyPinningTheStreamIsRefusedHotAndColdAlike) {
  TieredMachine hot;
  add_jobs(hot, 0, kJobs);
  for (TieredMachine* one : {&machine, &hot}) {
    one->memory = MemoryBudget::of(1 << 30, 0, 0);
    one->memory->request_bytes_max = 2 << 20;
    EXPECT_EQ(one->run({"FEED", "CREATE", "100", "prefix"}), n(0));
    EXPECT_EQ(one->run({"EXPIRE", "x", "100"}), n(1));
    EXPECT_THAT(error_of(one->run({"COPY", "x", "100", "DB", "1"})), HasSubstr("data-tiering"));
    EXPECT_EQ(one->run({"MOVE", "x", "1"}), n(1));
    EXPECT_THAT(error_of(one->run({"FEED", "CREATE", "x", "prefix"})), StartsWith("BUSYKEY"));
  }
  EXPECT_EQ(machine.file().reads, 0U);
}

TEST_F(Parts, ScriptJumpsToOnePlaceInManyLists_PaysForEach) {
  for (int copy = 0; copy < 100; ++copy) machine.run({"COPY", "l", std::to_string(copy)});
  limit(machine, kWorkSetting, 5);
  const auto jumps = [&](const std::string& key) {
    return machine.run(
        {"EVAL", "for i = 0, 99 do redis.call('LINDEX', " + key + ", 4000) end", "0"});
  };
  EXPECT_EQ(jumps("'l'"), kNull);
  EXPECT_THAT(error_of(jumps("i")), HasSubstr("work"));
}

TEST_F(Parts, Trims_ReadOnlyThePartsAtTheirEdges) {
  EXPECT_LE(reads_of({"LTRIM", "l", "3001", "-3001"}), 2U);
  EXPECT_LE(reads_of({"XTRIM", "x", "MAXLEN", "5001"}), 1U);
  EXPECT_LE(reads_of({"XTRIM", "x", "MINID", "7001"}), 1U);
  EXPECT_EQ(machine.read({"LINDEX", "l", "0"}), b(job(3001)));
  EXPECT_EQ(machine.read({"XLEN", "x"}), n(1000));
}

TEST_F(Parts, Job_TakesLessThanTwoBytesOfMemory) {
  for (const char* key : {"l", "x"})
    EXPECT_LT(memory_of(entry(key)) - entry(key).parts().weight, 2 * kJobs) << key;
  EXPECT_LT(machine.storage.written_bytes, 2 * kJobs * 1030);
}

TEST_F(Parts, QueueIsDrained_EachPartIsReadOnceAndNeverWrittenAgain) {
  const std::uint64_t written = machine.storage.written_bytes;
  for (std::uint64_t i = 0; long_weight_of(entry("l")) > 0; ++i) {
    loaded.begin_turn({.recent_bytes = 1 << 20});
    if (i % 50 == 0) machine.cool();
    ASSERT_EQ(machine.run({"LPOP", "l"}), b(job(i)));
  }
  EXPECT_EQ(machine.storage.written_bytes, written);
  EXPECT_LE(machine.file().reads, kJobs * 1000 / collection::kPartWeight + 1);
}

TEST_F(Parts, ConsumerWhoseReadsAreServed_WaitsForTheDiskOnlyAtFirst) {
  for (const Words& words :
       {Words{"RPOP", "l"},
        script_of({{"LMOVE", "l", "busy", "LEFT", "RIGHT"}, {"DEL", "busy"}}),
        {"XREADGROUP", "GROUP", "g", "c", "COUNT", "2", "NOACK", "STREAMS", "x", ">"}}) {
    const std::uint64_t before = loaded.counts().blocking_reads;
    for (int i = 0; i < 1500; ++i) {
      loaded.begin_turn({.recent_bytes = 2 << 20, .ahead_bytes = 1 << 20});
      machine.run(words);
      finish_reads();
    }
    EXPECT_LE(loaded.counts().blocking_reads - before, 2U) << words[0];
  }
}

TEST_F(Parts, GroupReadsPartsThatAreHeldForIt_DisplacesNoOtherCopy) {
  machine.run_all({{"SET", "hot", job(0)}, {"XGROUP", "SETID", "x", "g", "0"}});
  machine.cool();
  const LoadedValues::Limits limits{.recent_bytes = 2 << 20, .ahead_bytes = 256 << 10};
  loaded.begin_turn(limits);
  ASSERT_EQ(reads_of({"GET", "hot"}), 1U);
  for (std::uint64_t first = 0; first < kJobs; first += 500) {
    loaded.begin_turn(limits);
    ValueHold hold;
    for_each_part(entry("x").cells(), {first, first + 500}, [&](const PartStub& part, auto) {
      hold.add(part.record());
      return true;
    });
    finish_reads();
    machine.run({"XREADGROUP", "GROUP", "g", "c", "COUNT", "500", "NOACK", "STREAMS", "x", ">"});
  }
  loaded.begin_turn(limits);
  EXPECT_EQ(reads_of({"GET", "hot"}), 0U);
}

TEST_F(Parts, Scan_KeepsFewPartsInMemory) {
  EXPECT_EQ(machine.run({"LREM", "l", "0", job(kJobs - 1)}), n(1));
  EXPECT_LT(loaded.bytes(), 2U << 20);
  EXPECT_GT(entry("l").parts().weight, (kJobs - 200) * 1000);
}

TEST_F(Parts, ScanBeyondTheLimitOfWork_IsRefusedHotAndColdAlike) {
  TieredMachine hot;
  add_jobs(hot, 0, kJobs);
  for (TieredMachine* one : {&machine, &hot}) {
    limit(*one, kWorkSetting, 4);
    const std::uint64_t before = sim::digest_of_data(one->state());
    const Words scan{"LREM", "l", "0", job(1)};
    EXPECT_THAT(error_of(one->run(scan)), HasSubstr("work"));
    EXPECT_THAT(error_of(one->run(script_of({{"LPOP", "l"}, scan}))), HasSubstr("work"));
    EXPECT_EQ(sim::digest_of_data(one->state()), before);
    EXPECT_EQ(one->run({"LREM", "l", "1", job(1)}), n(1));
    EXPECT_EQ(one->run({"LSET", "l", "4000", "new"}), kOk);
  }
}

TEST_F(Parts, DamagedPart_IsRepairedByAPeerThatHasCutAndPoppedDifferently) {
  TieredMachine peer;
  peer.set_part_weight(50'000);
  add_jobs(peer, 0, kJobs + 70);
  peer.run_all({{"LPOP", "l", "33"}, {"XTRIM", "x", "MINID", "34"}});
  peer.cool();
  for (std::string& record : machine.file().records) {
    if (record.contains(job(3000))) record = "damaged";
  }
  for (const Words& words : {Words{"LINDEX", "l", "3000"}, {"XRANGE", "x", "3001", "3001"}}) {
    EXPECT_THAT(error_of(machine.read(words)), StartsWith("TRYAGAIN"));
    DamagedValue damaged = loaded.take_damage().at(0);
    const WantedRecord wanted = machine.state().repairs().describe(damaged).value();
    const std::uint64_t reads = peer.file().reads;
    const std::string record = peer.state().repairs().find_record(wanted).value();
    EXPECT_LT(peer.file().reads - reads, 40U);
    EXPECT_FALSE(machine.state().repairs().repair(damaged, record.substr(1)));
    EXPECT_TRUE(machine.state().repairs().repair(damaged, record));
    EXPECT_THAT(testing::PrintToString(machine.read(words)), HasSubstr(job(3000)));
    loaded.trim();
  }
  EXPECT_TRUE(sim::has_right_account(machine.state()));
}

TEST_F(Parts, Backup_IsLoadedWithinTheMemory) {
  Chunks snapshot = snapshot_of(machine.state());
  machine.state().take_snapshot_files();
  snapshot.push_back(chunk_of_files(std::vector<ListedFile>{{1, 1 << 30}}));
  EXPECT_LT(size_of(snapshot), 2 * kJobs);

  MemoryStorage storage;
  StateBuilder builder({}, {.storage = &storage, .memory = {.bytes_max = 1 << 20}});
  std::uint64_t added = 0;
  for (const std::string& chunk : machine.backup_from(snapshot)) {
    ASSERT_TRUE(builder.add(chunk));
    added += chunk.size();
    EXPECT_LT(added, storage.written_bytes + (3 << 20));
  }
  EXPECT_EQ(builder.finish().value().digest(), machine.state().digest());
}

TEST(Middles, LongValueIsInUse_OnlyItsEndsStayInMemory) {
  TieredMachine machine;
  for (std::uint64_t i = 0; i < kJobs; i += 100) {
    add_jobs(machine, i, i + 100);
    CoolingBatch batch;
    machine.state().cooler().collect_unused({.only_middles = true}, UINT64_MAX, batch);
    ASSERT_TRUE(batch.write(machine.storage));
    machine.state().cooler().finish(batch);
  }
  EXPECT_GT(machine.state().cold_totals().saved_memory, 2 * (kJobs - 1300) * 1000);
  EXPECT_LT(machine.storage.written_bytes, 2 * kJobs * 1000);
  machine.run_all({{"LPOP", "l", "200"}, {"RPOP", "l", "200"}, {"XRANGE", "x", "-", "200"}});
  EXPECT_EQ(machine.file().reads, 0U);
}

TEST(Middles, MoreSmallStubsThanOneStepVisits_TheGrowingEndIsStillCooled) {
  TieredMachine machine;
  const auto push = [&](int count) {
    for (int i = 0; i < count; ++i) machine.run({"RPUSH", "l", std::string(100, 'x')});
  };
  push(20'000);
  machine.cool();
  // Each change divides a stub. The file is suspect, so no stubs are merged.
  for (int i = 0; i < 20'000; i += 2) machine.run({"LSET", "l", std::to_string(i), ""});
  machine.file().suspect();
  push(20'000);
  for (int step = 0; step < 10; ++step) {
    CoolingBatch batch;
    machine.state().cooler().collect_unused({.only_middles = true}, UINT64_MAX, batch);
    ASSERT_TRUE(batch.write(machine.storage));
    machine.state().cooler().finish(batch);
  }
  EXPECT_EQ(machine.state().cold_totals().middle_weight, 0U);
}

TEST(Histories, RequestNamesManyStreams_OnlyTheirGroupsCountFully) {
  const auto read_all = [](bool is_cold, std::string_view delivered) {
    TieredMachine machine;
    Words words{"XREAD", "STREAMS"};
    for (int i = 0; i < 30; ++i) {
      const std::string& key = words.emplace_back(std::to_string(i));
      machine.run(
          {"EVAL",
           "for i = 1, 3000 do redis.call('XADD', KEYS[1], i, 'f', 'a message of some length') end",
           "1", key});
      machine.run_all({{"XGROUP", "CREATE", key, "g", std::string(delivered)},
                       {"XREADGROUP", "GROUP", "g", "c", "STREAMS", key, ">"}});
    }
    words.insert(words.end(), 30, "$");
    for (int pass = 0; is_cold && pass < 2; ++pass) machine.cool();
    ReadContext context{.memory = MemoryBudget::of(1 << 30, 0, 0)};
    context.memory.request_bytes_max = 1 << 20;
    return error_of(machine.read(words, context));
  };
  for (const bool is_cold : {false, true}) {
    EXPECT_EQ(read_all(is_cold, "2990"), "(no error)");
    EXPECT_THAT(read_all(is_cold, "0"), HasSubstr("data-tiering"));
  }
}

TEST(Histories, EachAppendIsCooled_AByteIsWrittenFewTimes) {
  TieredMachine machine;
  for (std::uint64_t i = 0; i < 3000; ++i) {
    add_jobs(machine, i, i + 1);
    machine.cool();
  }
  EXPECT_LT(machine.storage.written_bytes, 10 * 2 * 3000 * 1000U);
  EXPECT_LT(machine.state().keyspace(0).find("l")->parts().memory,
            2 * stub_memory_for(3000 * 1000UL));
}

TEST(Histories, IdleValueOfLessThanAMebibyte_EndsAsOneRecord) {
  TieredMachine machine;
  add_jobs(machine, 0, 900);
  for (int pass = 0; pass < 2; ++pass) machine.cool();
  for (const char* key : {"l", "x"}) EXPECT_TRUE(machine.state().keyspace(0).find(key)->is_cold());
  EXPECT_EQ(machine.state().cold_totals().coolable_memory, 0U);
}

TEST(Histories, RulesAreRaisedDuringASnapshot_ItLoadsWithTheNewParts) {
  TieredMachine machine(9);
  add_jobs(machine, 0, 2000);
  const std::uint64_t digest = machine.state().digest();
  machine.state().begin_snapshot();
  machine.raise_rules();
  machine.cool();
  Chunks chunks = remaining_chunks(machine.state(), 1 << 16);
  ASSERT_FALSE(machine.state().take_snapshot_files().empty());
  chunks.push_back(chunk_of_files(std::vector<ListedFile>{{1, 1 << 30}}));

  StateBuilder builder({}, {.storage = &machine.storage});
  for (const std::string& chunk : chunks) ASSERT_TRUE(builder.add(chunk));
  StateMachine loaded = builder.finish().value();
  EXPECT_EQ(loaded.digest(), digest);
  EXPECT_EQ(loaded.read(views({"LINDEX", "l", "1000"})), b(job(1000)));
  EXPECT_EQ(digest_of(machine.backup_from(chunks)), digest);
}

TEST(Histories, RecordOfRules9_BecomesAPartWithoutAWrite) {
  TieredMachine machine(9), hot;
  for (Machine* one : {&machine, &hot}) add_jobs(*one, 0, 900);
  machine.cool();
  machine.raise_rules();
  const std::uint64_t written = machine.storage.written_bytes;
  for (Machine* one : {&machine, &hot}) add_jobs(*one, 900, 2000);
  machine.cool();
  EXPECT_LT(machine.storage.written_bytes - written, 2 * 1100 * 1030U);
  for (const Words& words : {Words{"LRANGE", "l", "0", "-1"}, {"XRANGE", "x", "-", "+"}})
    EXPECT_TRUE(machine.read(words) == hot.read(words));
}

}  // namespace
}  // namespace holdfast::kv
