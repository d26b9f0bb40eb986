#include <gmock/gmock.h>

#include <set>
#include <string>

#include "base/work_meter.hpp"
#include "kv/snapshots.hpp"
#include "kv/steps.hpp"
#include "paths.hpp"
#include "work/subject.hpp"

// Tests the work that commands are charged. bench/work compares these charges with real CPU time.

namespace holdfast::kv {
namespace {

// Checks that each case of bench/work is charged equally on two very different replicas. The second
// was loaded from a snapshot, so it has a different memory layout, no sharing between keys, and no
// eviction index. It is also writing a snapshot, and has all notifications enabled.
void expect_work_of_cases(std::uint32_t rules, std::uint64_t expected_sum) {
  const std::string folder = tests_folder() + "/../bench/work";
  std::set<std::string_view> looped;
  std::uint64_t sum = 0;
  for (const auto& section : work_bench::read_sections(folder + "/commands.txt")) {
    SCOPED_TRACE(section.name);
    work_bench::Subject first(folder, section, 1000, rules), second(folder, section, 1000, rules);
    first.looped = &looped;
    second.state() = state_from(snapshot_of(first.state())).value();
    KeyNames keys_read;
    first.interest = {};
    second.interest = {.messages = true, .changes = true, .calls = true, .expiries = true};
    second.keys_read = &keys_read;
    second.state().digest();
    for (const auto& one : section.cases) {
      if (one.name.contains("'import', 'insert'") && !has(rules, feature::kImportInsert)) continue;
      second.state().begin_snapshot();
      SCOPED_TRACE(one.name);
      std::uint64_t work = 0;
      ASSERT_NO_THROW(work = first.run(one, 2, UINT64_MAX).work);
      EXPECT_EQ(second.run(one, 2, UINT64_MAX).work, work);
      sum += work;
    }
  }
  EXPECT_EQ(sum, expected_sum)
      << "Only a change of the cases may change this sum. If the code charges "
         "differently, even by one look-up, it needs new rules for log entries.";
  for (const Command& row : all_commands()) {
    if (row.has(flag::kAlone) && row.has(flag::kNoScript)) continue;  // can't be run in a loop
    if (!has(rules, row.feature)) continue;
    EXPECT_TRUE(looped.contains(row.name))
        << row.name << " needs a case in bench/work/commands.txt";
  }
}

// The second call uses the rules of release 0.7.0, which lack one case. The third uses those of
// 0.6.0. Its total differs because commands with random results draw different values under those
// rules, and regular expressions count their whole size.
TEST(WorkBenchmark, Cases_CoverEveryCommandAndCostTheSameOnReplicas) {
  expect_work_of_cases(kRules, 60'580'580);
  expect_work_of_cases(feature::kTiering.since, 60'575'232);
  expect_work_of_cases(feature::kSearchSteps.since, 60'113'341);
}

class VisitedWork : public testing::Test {
 protected:
  VisitedWork() {
    machine.raise_rules(feature::kShards.since);
    EXPECT_EQ(machine.run({"EVAL", R"(
      for i = 1, 1000 do
        redis.call('xadd', 'x', i, 'to', 'do') redis.call('xgroup', 'create', 'x', i, 0)
        redis.call('geoadd', 'g', i / 1000, 50, i) redis.call('set', '{a}' .. i, i)
      end
      redis.call('xreadgroup', 'group', 1, 'c', 'streams', 'x', '>')
      redis.call('pfadd', 'p', 1) redis.call('sadd', 's', ('x'):rep(20000)))",
                           "0"}),
              kNull);
  }

  static Words script_for(const char* eval, const Words& words) {
    Words script{
        eval, "local t = os.clock() redis.call(unpack(ARGV)) return (os.clock() - t) * 1e9 + 0.5",
        "0"};
    script.insert(script.end(), words.begin(), words.end());
    return script;
  }
  std::int64_t charge_of(const Words& words) {
    return std::get<std::int64_t>(machine.run(script_for("EVAL", words)).value);
  }

  Machine machine;
};

TEST_F(VisitedWork, CommandThatVisitsMuchAndRepliesLittle_PaysOnlyUnderTheNewRules) {
  // Each number is the work that Holdfast 0.4.0 charged for the command.
  const std::vector<std::pair<Words, std::int64_t>> cases{
      {{"XAUTOCLAIM", "x", "1", "c", "3600000", "0"}, 1387},
      {{"XPENDING", "x", "1", "IDLE", "3600000", "-", "+", "1", "c"}, 8674},
      {{"XDELEX", "x", "DELREF", "IDS", "1", "5000"}, 1167},
      {{"GEOSEARCH", "g", "FROMLONLAT", "0", "50", "BYBOX", "500", "500", "km", "COUNT", "1"},
       129069},
      {{"CLUSTER", "GETKEYSINSLOT", "15495", "1"}, 680},
      {{"CLUSTER", "KEYSLOT", std::string(20'000, 'k')}, 225},
      {{"PFCOUNT", "p"}, 496},
      {{"SSCAN", "s", "0", "MATCH", "*y"}, 1307}};
  for (const auto& [words, before] : cases) EXPECT_EQ(charge_of(words), before) << words[0];
  machine.raise_rules();
  for (const auto& [words, before] : cases) EXPECT_GT(charge_of(words), 2 * before) << words[0];
}

TEST_F(VisitedWork, TransactionAndReadOnlyScript_ReachTheLimit) {
  limit(machine, kWorkSetting, 1);
  const Words count{"PFCOUNT", "p"};
  EXPECT_FALSE(machine.run(transaction_of(std::vector(10, count))).is_error());
  EXPECT_THAT(error_of(machine.run(transaction_of(std::vector(500, count)))),
              testing::HasSubstr(kWorkSetting));
  EXPECT_EQ(machine.read(script_for("EVAL_RO", count)), n(charge_of(count)));
}

TEST_F(VisitedWork, OneDeletionOfManyIdsInManyGroups_IsRefusedBeforeItBegins) {
  limit(machine, kWorkSetting, 1);
  Words words{"XDELEX", "x", "DELREF", "IDS", "100"};
  words.resize(words.size() + 100, "1");
  EXPECT_THAT(error_of(machine.run(words)), testing::HasSubstr("too much work"));
  EXPECT_EQ(machine.read({"XLEN", "x"}), n(1000));
}

// After trimming, a sorted set may still have its lookup index and its erased members in memory. A
// replica that has loaded the set from a snapshot has neither, but must charge the same work.
TEST_F(VisitedWork, TrimmedSortedSet_CostsTheSameAfterASnapshot) {
  machine.raise_rules();
  for (const char* kept : {"100", "500"}) {
    machine.run({"COPY", "g", "z", "REPLACE"});
    machine.run({"ZREMRANGEBYRANK", "z", kept, "-1"});
    const StateMachine loaded = state_from(snapshot_of(machine.state())).value();
    for (const Words& words : {Words{"ZSCAN", "z", "0"}, Words{"ZDIFF", "2", "g", "z"}}) {
      const auto counted_by = [&](const StateMachine& state) {
        const WorkMeter meter;
        EXPECT_FALSE(state.read(views(words)).is_error());
        return meter.work();
      };
      EXPECT_EQ(counted_by(loaded), counted_by(machine.state())) << words[0];
    }
  }
}

}  // namespace
}  // namespace holdfast::kv
