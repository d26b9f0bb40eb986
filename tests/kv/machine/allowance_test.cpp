#include "kv/store/allowance.hpp"

#include <gtest/gtest.h>

#include "kv/machine.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::kv {
namespace {

// The node has room for 1 MiB in memory, so an entry may rewrite 128 KiB besides its largest value.
class AllowanceTest : public testing::Test {
 protected:
  static constexpr std::size_t kValues = 300;

  void begin(std::uint32_t rules) {
    machine.raise_rules(rules);
    machine.run({std::string(kConfigure), std::string(kTieringSetting), "yes"});
    machine.run({std::string(kSetRoom), "1", "1048576", "1000000000", "1", "1"});
    for (std::size_t i = 0; i < kValues; ++i)
      machine.run({"SETRANGE", std::to_string(i), "49999", "x"});
  }
  // Returns how many of the commands are executed if they are sent in one batch.
  std::size_t executed_of(const std::vector<Words>& commands, std::uint64_t work_max = UINT64_MAX) {
    StateMachine& state = machine.state();
    RecordedEvents events;
    EntryText entry(machine.now_ms);
    entry.commands(1, 1, state.progress_of(NodeId(1)).next_seq, commands);
    const Index index = state.applied_index().next();
    do {
      state.apply(index, entry.bytes(), events, work_max);
    } while (state.is_inside_entry());
    return events.replies.size();
  }
  static std::vector<Words> for_each_value(Words words, std::size_t key_at,
                                           std::size_t values = kValues) {
    std::vector<Words> commands;
    for (std::size_t i = 0; i < kValues; ++i) {
      words[key_at] = std::to_string(i % values);
      commands.push_back(words);
    }
    return commands;
  }

  Machine machine;
};

TEST_F(AllowanceTest, ShortWritesToManyLargeValues_EndTheBatchEarlyWhateverThePauses) {
  begin(kRules);
  EXPECT_EQ(executed_of(for_each_value({"SETBIT", "", "7", "1"}, 1)), 4U);
  EXPECT_EQ(executed_of(for_each_value({"SETBIT", "", "8", "1"}, 1), 1), 4U);
  EXPECT_EQ(executed_of(for_each_value({"COPY", "299", "", "REPLACE"}, 2)), 4U);
}

TEST_F(AllowanceTest, WritesThatRewriteLittle_AreAllExecuted) {
  begin(kRules);
  EXPECT_EQ(executed_of(for_each_value({"APPEND", "", "x"}, 1, 3)), kValues);
  EXPECT_EQ(executed_of(for_each_value({"EXPIRE", "", "100"}, 1)), kValues);
  EXPECT_EQ(executed_of(for_each_value({"DEL", ""}, 1)), kValues);
}

TEST_F(AllowanceTest, ScriptsReadLargeValues_OnlyUndeclaredOnesEndTheBatch) {
  begin(kRules);
  const std::string script = "return redis.call('GETBIT', KEYS[1] or ARGV[1], 7)";
  EXPECT_EQ(executed_of(for_each_value({"EVAL", script, "1", ""}, 3)), kValues);
  EXPECT_EQ(executed_of(for_each_value({"EVAL", script, "0", ""}, 3)), 91U);
  EXPECT_GT(machine.state().allowance().hidden_work_per_script(), 100'000U);
}

TEST_F(AllowanceTest, EntryIsShort_ItTellsHowManySuchRequestsFit) {
  begin(kRules);
  EXPECT_EQ(executed_of({{"SETBIT", "1", "7", "1"}}), 1U);
  EXPECT_EQ(machine.state().allowance().requests_that_fit(), 5U);
  EXPECT_EQ(executed_of({{"DEL", "1"}}), 1U);
  EXPECT_GT(machine.state().allowance().requests_that_fit(), kValues);
}

TEST_F(AllowanceTest, Rules9_ExecuteTheWholeBatch) {
  begin(9);
  EXPECT_EQ(executed_of(for_each_value({"SETBIT", "", "7", "1"}, 1)), kValues);
}

}  // namespace
}  // namespace holdfast::kv
