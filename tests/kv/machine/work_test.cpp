#include <gmock/gmock.h>

#include "kv/machine.hpp"
#include "kv/machine/state_builder.hpp"

namespace holdfast::kv {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

// request_limits_test.cpp and undo_test.cpp have the tests for the limits of newer rules.
class WorkTest : public testing::Test {
 protected:
  explicit WorkTest(std::uint32_t rules = feature::kWorkLimits.since) {
    machine.raise_rules(rules);
    Words add{"SADD", "large"};
    for (int i = 0; i < 5000; ++i) add.push_back("m" + std::to_string(i));
    machine.run(add);
    machine.run({"SADD", "small", "m1"});
  }
  static Words repeated(Words words, const Words& more, int times) {
    for (int i = 0; i < times; ++i) words.insert(words.end(), more.begin(), more.end());
    return words;
  }

  Machine machine;
};

TEST_F(WorkTest, ShortRequestThatMultipliesTheData_IsRefused) {
  for (const Words& words :
       {repeated({"SUNION"}, {"large"}, 2000), repeated({"SINTER"}, {"large"}, 2000),
        repeated({"ZDIFF", "2001", "large"}, {"missing"}, 2000),
        repeated({"SORT_RO", "large", "ALPHA"}, {"GET", "#"}, 2000),
        Words{"SORT_RO", "large", "BY", std::string(500'000, '*')},
        Words{"SRANDMEMBER", "small", "-30000000"}}) {
    EXPECT_THAT(error_of(machine.read(words)), HasSubstr("too much work")) << words[0];
    EXPECT_THAT(error_of(machine.run(words)), HasSubstr("too much work")) << words[0];
  }
  EXPECT_TRUE(machine.run(repeated({"SUNIONSTORE", "small"}, {"large"}, 2000)).is_error());
  EXPECT_EQ(machine.read({"SCARD", "small"}), n(1));
}

TEST_F(WorkTest, CommandThatReadsLittleOfALargeSet_TakesLittle) {
  for (const Words& words :
       {Words{"SINTER", "large", "small"}, Words{"SDIFF", "small", "large"},
        Words{"SUNIONSTORE", "large", "large", "small"}, Words{"SSCAN", "large", "0"}}) {
    EXPECT_LT(machine.state().estimate_work(parse_call(views(words))), 1000u) << words[0];
  }
}

// Kills: a node that answers nobody for minutes because of many slow scripts in one entry.
TEST_F(WorkTest, EntryThatHasTakenTooMuch_RefusesAllButRepeatedRequests) {
  const Words once{"ONCE", std::to_string(machine.open_session()), "1", "INCR", "n"};
  ASSERT_EQ(machine.run(once), n(1));
  std::vector<Words> requests(6, {"EVAL", "while true do end", "0"});
  requests.insert(requests.end(), {{"INCR", "n"}, once});
  const auto replies = machine.run_all(requests);
  EXPECT_THAT(error_of(replies[0]), StartsWith("ERR The script was stopped after"));
  EXPECT_THAT(error_of(replies[5]), StartsWith("BUSY "));
  EXPECT_THAT(error_of(replies[6]), StartsWith("BUSY "));
  EXPECT_EQ(replies[7], n(1));
  EXPECT_EQ(machine.run({"INCR", "n"}), n(2));
}

// Kills: work that is measured by the memory of a collection. A node that has loaded a snapshot has
// other leaves than one that has executed the log, and would stop a script at another command.
TEST_F(WorkTest, StateFromASnapshot_StopsAScriptAtTheSameCommand) {
  StateBuilder builder;
  machine.state().begin_snapshot();
  for (std::string chunk; !(chunk = machine.state().next_state_chunk(1000)).empty();) {
    ASSERT_TRUE(builder.add(chunk));
  }
  auto copy = builder.finish();
  ASSERT_TRUE(copy);
  const Words script{"EVAL",
                     "while true do redis.call('copy', 'large', redis.call('incr', 'n')) end", "0"};
  EntryText entry(machine.now_ms);
  entry.commands(1, 1, copy->progress_of(NodeId(1)).next_seq, {script});
  RecordedEvents events;
  copy->apply(copy->applied_index().next(), entry.bytes(), events);
  EXPECT_THAT(error_of(machine.run(script)), HasSubstr("too much work"));
  EXPECT_EQ(machine.read({"GET", "n"}), copy->read(views({"GET", "n"}), {}));
}

TEST_F(WorkTest, ShortRequestThatMultipliesLongTexts_IsStopped) {
  machine.run({"RPUSH", "list", std::string(1'000'000, 'x')});
  EXPECT_THAT(
      error_of(machine.run({"EVAL", "for i = 1, 5e4 do redis.call('copy', 'list', i) end", "0"})),
      HasSubstr("too much work"));
  EXPECT_THAT(error_of(machine.run(
                  {"XREADGROUP", "GROUP", "g", std::string(2000, 'c'), "STREAMS", "s", ">"})),
              HasSubstr("at most 1024 bytes"));
  const char* const library =
      "#!lua name=a\nlocal d = ('x'):rep(1e6) for i = 1, 1e4 do redis.register_function{"
      "function_name = 'f' .. i, callback = function() end, description = d} end";
  EXPECT_THAT(error_of(machine.run({"FUNCTION", "LOAD", library})), HasSubstr("was stopped"));
}

struct OlderRules : WorkTest {
  OlderRules() : WorkTest(kFirstRules) {}
};

TEST_F(OlderRules, NewOptions_AreUnknown) {
  EXPECT_EQ(error_of(machine.run({"SET", "k", "v", "IFNE", "w"})), "ERR syntax error");
}

TEST_F(OlderRules, OnceThatIsNestedDeeply_DoesNotOverflowTheStack) {
  const Words words = repeated({}, {"ONCE", "1", "1"}, 300'000);
  EXPECT_FALSE(machine.state().check_rules(parse_logged_call(views(words)), 0));
}

}  // namespace
}  // namespace holdfast::kv
