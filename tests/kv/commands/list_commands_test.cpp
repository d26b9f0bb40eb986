#include <gtest/gtest.h>

#include "kv/listener.hpp"
#include "kv/machine.hpp"
#include "kv/request/transaction.hpp"

// Tests of lists that tests/differential cannot do.

namespace holdfast::kv {
namespace {

class ListCommands : public testing::Test {
 protected:
  explicit ListCommands(std::uint32_t rules = kRules) { machine.raise_rules(rules); }

  Reply elements(const std::string& key) { return machine.read({"LRANGE", key, "0", "-1"}); }

  Machine machine;
};

// The expected events are those of redis-server 7.0.
TEST_F(ListCommands, Events_AreThoseOfRedis) {
  expect_events({
      {{"RPUSH", "l", "a", "b", "a"}, "rpush l"},
      {{"LPUSH", "l", "z"}, "lpush l"},
      {{"LPUSHX", "none", "a"}, ""},
      {{"RPUSHX", "l", "c"}, "rpush l"},
      {{"LINSERT", "l", "BEFORE", "a", "x"}, "linsert l"},
      {{"LINSERT", "l", "BEFORE", "nothing", "x"}, ""},
      {{"LSET", "l", "0", "y"}, "lset l"},
      {{"LREM", "l", "0", "nothing"}, ""},
      {{"LREM", "l", "1", "x"}, "lrem l"},
      {{"LTRIM", "l", "0", "-2"}, "ltrim l"},
      {{"LTRIM", "l", "0", "-1"}, "ltrim l"},
      {{"LMOVE", "l", "l", "LEFT", "RIGHT"}, "rpush l, lpop l"},
      {{"LMOVE", "l", "m", "LEFT", "LEFT"}, "lpush m, lpop l"},
      {{"RPOPLPUSH", "m", "l"}, "lpush l, rpop m, del m"},
      {{"LPOP", "l", "0"}, ""},
      {{"LPOP", "l"}, "lpop l"},
      {{"LMPOP", "2", "m", "l", "RIGHT", "COUNT", "9"}, "rpop l, del l"},
      {{"RPUSH", "l", "a"}, "rpush l"},
      {{"RPOP", "l"}, "rpop l, del l"},
      {{"RPUSH", "l", "a"}, "rpush l"},
      {{"LREM", "l", "0", "a"}, "lrem l, del l"},
      {{"RPUSH", "l", "a"}, "rpush l"},
      {{"LTRIM", "l", "5", "9"}, "ltrim l, del l"},
  });
}

// Catches a move that deletes the list in between, because then the expiry would be lost.
TEST_F(ListCommands, OnlyElementMovedWithinItsList_KeepsTheExpiry) {
  machine.run_all({{"RPUSH", "l", "a"}, {"PEXPIRE", "l", "500"}});
  for (const char* from : {"LEFT", "RIGHT"}) {
    for (const char* to : {"LEFT", "RIGHT"}) {
      EXPECT_EQ(machine.run({"LMOVE", "l", "l", from, to}), b("a"));
      EXPECT_EQ(elements("l"), Reply::array({b("a")}));
    }
  }
  EXPECT_EQ(machine.run({"PTTL", "l"}), n(500));
}

TEST_F(ListCommands, MoveWithinAList_RotatesOnlyBetweenDifferentEnds) {
  machine.run({"RPUSH", "l", "a", "b", "c"});
  machine.run({"LMOVE", "l", "l", "LEFT", "LEFT"});
  machine.run({"LMOVE", "l", "l", "RIGHT", "RIGHT"});
  EXPECT_EQ(elements("l"), Reply::array({b("a"), b("b"), b("c")}));
  machine.run({"LMOVE", "l", "l", "LEFT", "RIGHT"});
  EXPECT_EQ(elements("l"), Reply::array({b("b"), b("c"), b("a")}));
  machine.run({"RPOPLPUSH", "l", "l"});
  EXPECT_EQ(elements("l"), Reply::array({b("a"), b("b"), b("c")}));
}

TEST_F(ListCommands, DestinationOfAnotherType_TakesNothingFromTheSource) {
  machine.run_all({{"RPUSH", "l", "a"}, {"SET", "text", "x"}});
  EXPECT_EQ(first_word(error_of(machine.run({"LMOVE", "l", "text", "LEFT", "LEFT"}))), "WRONGTYPE");
  EXPECT_EQ(machine.run({"LLEN", "l"}), n(1));
}

// Redis 7.0 overflows with this number, and Redis 7.2 refuses it.
TEST_F(ListCommands, LowestInteger_IsRefusedWhereTheSignIsADirection) {
  machine.run({"RPUSH", "l", "a"});
  const std::string lowest = "-9223372036854775808";
  EXPECT_TRUE(machine.run({"LREM", "l", lowest, "a"}).is_error());
  EXPECT_TRUE(machine.read({"LPOS", "l", "a", "RANK", lowest}).is_error());
  EXPECT_EQ(machine.read({"LRANGE", "l", lowest, "0"}), Reply::array({b("a")}));
  EXPECT_EQ(machine.read({"LRANGE", "l", "0", lowest}), Reply::array({}));
  EXPECT_EQ(machine.read({"LINDEX", "l", lowest}), kNull);
}

// Catches a count of matches that is compared with the limit before anything was found.
TEST_F(ListCommands, Positions_OfAllMatchesFromARankOn) {
  machine.run({"RPUSH", "l", "a", "b", "a", "a", "b"});
  EXPECT_EQ(machine.read({"LPOS", "l", "a", "COUNT", "0", "RANK", "2"}),
            Reply::array({n(2), n(3)}));
  EXPECT_EQ(machine.read({"LPOS", "l", "a", "COUNT", "0", "RANK", "-2"}),
            Reply::array({n(2), n(0)}));
  EXPECT_EQ(machine.read({"LPOS", "l", "a", "COUNT", "0", "RANK", "-1", "MAXLEN", "3"}),
            Reply::array({n(3), n(2)}));
}

// All replies of a transaction are in memory at the same time, so their length is limited.
// With these rules, a transaction has a lower limit for replies, and is not undone.
struct ListCommandsWithoutUndo : ListCommands {
  ListCommandsWithoutUndo() : ListCommands(feature::kUndo.since - 1) {}
};

TEST_F(ListCommandsWithoutUndo, PopWithATooLongReply_ChangesNothing) {
  const std::string element(1 << 20, 'x');
  for (int i = 0; i < 65; ++i) machine.run({"RPUSH", "l", element});
  TransactionWords words(0);
  for (const Words& command : std::vector<Words>{
           {"LPOP", "l", "65"}, {"LMPOP", "1", "l", "RIGHT", "COUNT", "65"}, {"LPOP", "l", "1"}}) {
    words.command(views(command));
  }
  const Reply replies = machine.run(words.words());
  const auto& [many, all, one] = std::tie(std::get<Reply::Array>(replies.value).at(0),
                                          std::get<Reply::Array>(replies.value).at(1),
                                          std::get<Reply::Array>(replies.value).at(2));
  EXPECT_TRUE(many.is_error());
  EXPECT_TRUE(all.is_error());
  EXPECT_EQ(one, Reply::array({b(element)}));
  EXPECT_EQ(machine.run({"LLEN", "l"}), n(64));
}

}  // namespace
}  // namespace holdfast::kv
