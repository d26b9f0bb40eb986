#include <gtest/gtest.h>

#include "kv/commands/waiting.hpp"
#include "kv/machine.hpp"
#include "kv/store/content.hpp"

// Tests of BLPOP and the like as the log sees them, where they never wait.

namespace holdfast::kv {
namespace {

Reply list_reply(const std::vector<std::string>& texts) {
  Reply::Array items;
  for (const std::string& text : texts) items.push_back(b(text));
  return Reply::array(std::move(items));
}

class WaitingCommands : public testing::Test {
 protected:
  WaitingCommands() { machine.raise_rules(); }

  std::optional<Waiting> waiting_of(Words words) {
    return machine.state().waiting_of(parse_logged_call(views(words)), words);
  }
  std::uint64_t available(const Words& words) {
    const auto waiting = waiting_of(words);
    return waiting ? machine.state().available(waiting->awaited.at(0)) : 0;
  }

  Machine machine;
};

TEST_F(WaitingCommands, WithSomethingThere_ReplyWithIt) {
  machine.run({"RPUSH", "l", "a", "b", "c", "d", "e"});
  machine.run({"ZADD", "z", "1", "a", "2", "b", "3", "c"});
  EXPECT_EQ(machine.run({"BLPOP", "none", "l", "0"}), list_reply({"l", "a"}));
  EXPECT_EQ(machine.run({"BRPOP", "l", "0"}), list_reply({"l", "e"}));
  EXPECT_EQ(machine.run({"BLMOVE", "l", "m", "RIGHT", "LEFT", "0.5"}), b("d"));
  EXPECT_EQ(machine.run({"BRPOPLPUSH", "l", "m", "0"}), b("c"));
  EXPECT_EQ(machine.run({"BLMPOP", "0", "2", "none", "m", "LEFT", "COUNT", "9"}),
            Reply::array({b("m"), list_reply({"c", "d"})}));
  EXPECT_EQ(machine.run({"BZPOPMIN", "z", "0"}), Reply::array({b("z"), b("a"), Reply::number(1)}));
  EXPECT_EQ(machine.run({"BZPOPMAX", "none", "z", "0"}),
            Reply::array({b("z"), b("c"), Reply::number(3)}));
  EXPECT_EQ(machine.run({"BZMPOP", "0", "1", "z", "MIN"}),
            Reply::array({b("z"), Reply::array({Reply::array({b("b"), Reply::number(2)})})}));
}

TEST_F(WaitingCommands, WithNothingThere_ReplyWithNull) {
  for (const Words& words : std::vector<Words>{{"BLPOP", "k", "0"},
                                               {"BRPOPLPUSH", "k", "m", "0"},
                                               {"BLMOVE", "k", "m", "LEFT", "LEFT", "0"},
                                               {"BLMPOP", "0", "1", "k", "LEFT"},
                                               {"BZPOPMIN", "k", "0"},
                                               {"BZMPOP", "0", "1", "k", "MIN"},
                                               {"XREAD", "BLOCK", "0", "STREAMS", "k", "$"}}) {
    EXPECT_TRUE(machine.run(words).is_null()) << words[0];
    const auto waiting = waiting_of(words);
    ASSERT_TRUE(waiting) << words[0];
    ASSERT_EQ(waiting->awaited.size(), 1u) << words[0];
    EXPECT_EQ(waiting->awaited[0].key, "k") << words[0];
    EXPECT_EQ(waiting->timeout_ms, 0u) << words[0];
  }
}

TEST_F(WaitingCommands, MalformedOrWithoutATimeout_DoNotWait) {
  for (const Words& words : std::vector<Words>{{"BLPOP", "k", "x"},
                                               {"BLPOP", "k", "-1"},
                                               {"BLMOVE", "k", "m", "UP", "LEFT", "0"},
                                               {"BLMPOP", "0", "0", "k", "LEFT"},
                                               {"BLMPOP", "0", "9", "k", "LEFT"},
                                               {"BLMPOP", "0", "1", "k", "LEFT", "COUNT", "0"},
                                               {"XREAD", "STREAMS", "k", "$"},
                                               {"LPOP", "k"}}) {
    EXPECT_FALSE(waiting_of(words)) << words[0];
  }
}

TEST_F(WaitingCommands, Timeout_IsInSecondsAndRoundedUp) {
  EXPECT_EQ(parse_timeout("0"), 0u);
  EXPECT_EQ(parse_timeout("1.5"), 1500u);
  EXPECT_EQ(parse_timeout("0.0001"), 1u);
  EXPECT_EQ(error_of(machine.run({"BLPOP", "k", "-0.1"})), "ERR timeout is negative");
  EXPECT_EQ(error_of(machine.run({"BLPOP", "k", "1e30"})), "ERR timeout is out of range");
  EXPECT_EQ(error_of(machine.run({"BLPOP", "k", "soon"})),
            "ERR timeout is not a float or out of range");
}

TEST_F(WaitingCommands, Available_CountsOnlyWhatTheCommandCanTake) {
  machine.run_all({{"RPUSH", "l", "a", "b"}, {"SET", "s", "a"}, {"XADD", "x", "5-1", "f", "v"}});
  EXPECT_EQ(available({"BLPOP", "l", "0"}), 2u);
  EXPECT_EQ(available({"|db", "1", "BLPOP", "l", "0"}), 0u) << "of another database";
  EXPECT_EQ(available({"BZPOPMIN", "l", "0"}), 0u);
  EXPECT_EQ(available({"BLPOP", "s", "0"}), 0u);
  EXPECT_GT(available({"XREAD", "BLOCK", "0", "STREAMS", "x", "5"}), 0u);
  EXPECT_EQ(available({"XREAD", "BLOCK", "0", "STREAMS", "x", "5-1"}), 0u);
  EXPECT_GT(available({"XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "x", ">"}), 0u)
      << "there is no such group, and the client must get the error";
  machine.run({"XGROUP", "CREATE", "x", "g", "0"});
  EXPECT_EQ(available({"XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "x", ">"}), 1u);
}

// Catches an XREAD that is sent again with `$`, and then never finds anything.
TEST_F(WaitingCommands, NewEntriesOnly_BecomesTheLastIdOfEachStream) {
  machine.run({"XADD", "x", "5-1", "f", "v"});
  Words words{"XREAD", "BLOCK", "0", "STREAMS", "none", "x", "$", "$"};
  ASSERT_TRUE(machine.state().waiting_of(parse_call(views(words)), words));
  EXPECT_EQ(words, (Words{"XREAD", "BLOCK", "0", "STREAMS", "none", "x", "0-0", "5-1"}));
}

// A worker repeats its request until it gets something, and keeps that.
TEST_F(WaitingCommands, InASession_OnlyAnElementIsRecorded) {
  const std::string session = std::to_string(machine.open_session());
  const Words once{"ONCE", session, "1", "BLPOP", "l", "0"};
  EXPECT_TRUE(machine.run(once).is_null());
  machine.run({"RPUSH", "l", "a", "b"});
  EXPECT_EQ(machine.run(once), list_reply({"l", "a"}));
  EXPECT_EQ(machine.run(once), list_reply({"l", "a"}));
  EXPECT_EQ(machine.read({"LLEN", "l"}), n(1));
}

}  // namespace
}  // namespace holdfast::kv
