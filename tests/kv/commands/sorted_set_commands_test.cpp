#include <gtest/gtest.h>

#include "kv/listener.hpp"
#include "kv/machine.hpp"

// Tests of sorted sets, places and HyperLogLogs that tests/differential cannot do.

namespace holdfast::kv {
namespace {

Reply score(double value) {
  return Reply::number(value);
}

class SortedSetCommands : public testing::Test {
 protected:
  SortedSetCommands() { machine.raise_rules(); }

  Machine machine;
};

// The expected events are those of redis-server 7.0.
TEST_F(SortedSetCommands, Events_AreThoseOfRedis) {
  expect_events({
      {{"ZADD", "z", "1", "a", "2", "b", "3", "c", "4", "d", "5", "e", "6", "f", "7", "g"},
       "zadd z"},
      {{"ZADD", "z", "1", "a"}, ""},
      {{"ZADD", "z", "NX", "5", "a"}, ""},
      {{"ZADD", "z", "INCR", "1", "a"}, "zincr z"},
      {{"ZINCRBY", "z", "1", "a"}, "zincr z"},
      {{"ZINCRBY", "z", "0", "a"}, ""},
      {{"ZREM", "z", "x"}, ""},
      {{"ZREM", "z", "a"}, "zrem z"},
      {{"ZPOPMIN", "z"}, "zpopmin z"},
      {{"ZPOPMAX", "z", "1"}, "zpopmax z"},
      {{"ZMPOP", "1", "z", "MIN"}, "zpopmin z"},
      {{"ZRANGESTORE", "y", "z", "0", "-1"}, "zrangestore y"},
      {{"ZUNIONSTORE", "y", "1", "z"}, "zunionstore y"},
      {{"ZINTERSTORE", "y", "1", "z"}, "zinterstore y"},
      {{"ZDIFFSTORE", "y", "1", "z"}, "zdiffstore y"},
      {{"ZDIFFSTORE", "y", "2", "z", "z"}, "del y"},
      {{"ZREMRANGEBYRANK", "z", "0", "0"}, "zremrangebyrank z"},
      {{"ZREMRANGEBYSCORE", "z", "5", "5"}, "zremrangebyscore z"},
      {{"ZREMRANGEBYSCORE", "z", "90", "95"}, ""},
      {{"ZREMRANGEBYLEX", "z", "-", "+"}, "zremrangebylex z, del z"},
      {{"GEOADD", "g", "1", "1", "a", "2", "2", "b"}, "zadd g"},
      {{"GEOADD", "g", "1", "1", "a"}, ""},
      {{"GEOSEARCHSTORE", "x", "g", "FROMMEMBER", "a", "BYRADIUS", "1", "km"}, "geosearchstore x"},
      {{"GEORADIUS", "g", "1", "1", "1", "km", "STORE", "x"}, "georadiusstore x"},
      {{"GEORADIUS", "g", "50", "50", "1", "km", "STORE", "x"}, "del x"},
      {{"PFADD", "p", "a"}, "pfadd p"},
      {{"PFADD", "p", "a"}, ""},
      {{"PFADD", "p"}, ""},
      {{"PFMERGE", "q", "p"}, "pfadd q"},
  });
}

TEST_F(SortedSetCommands, RankWithScore) {
  machine.run({"ZADD", "z", "1.5", "a", "2.5", "b"});
  EXPECT_EQ(machine.run({"ZRANK", "z", "b", "WITHSCORE"}), Reply::array({n(1), score(2.5)}));
  EXPECT_EQ(machine.run({"ZREVRANK", "z", "b", "withscore"}), Reply::array({n(0), score(2.5)}));
  EXPECT_EQ(machine.run({"ZRANK", "z", "x", "WITHSCORE"}), Reply::null_array());
  EXPECT_EQ(machine.run({"ZRANK", "none", "x", "WITHSCORE"}), Reply::null_array());
  EXPECT_EQ(machine.run({"ZRANK", "z", "x"}), kNull);
}

TEST_F(SortedSetCommands, SumOfOppositeInfinities_ChangesNothing) {
  machine.run({"ZADD", "z", "inf", "a"});
  EXPECT_EQ(machine.run({"ZINCRBY", "z", "-inf", "a"}),
            Reply::error("ERR resulting score is not a number (NaN)"));
  EXPECT_EQ(machine.run({"ZSCORE", "z", "a"}), score(std::numeric_limits<double>::infinity()));
}

TEST_F(SortedSetCommands, WrongArgumentAmongMany_ChangesNothing) {
  EXPECT_TRUE(machine.run({"ZADD", "z", "1", "a", "x", "b"}).is_error());
  EXPECT_TRUE(machine.run({"GEOADD", "z", "1", "1", "a", "1", "86", "b"}).is_error());
  EXPECT_EQ(machine.run({"EXISTS", "z"}), n(0));
}

TEST_F(SortedSetCommands, OtherTypes_AreRefused) {
  machine.run({"SET", "text", "value"});
  const Reply wrong =
      Reply::error("WRONGTYPE Operation against a key holding the wrong kind of value");
  for (const Words& command : std::vector<Words>{{"ZADD", "text", "1", "a"},
                                                 {"ZRANGE", "text", "0", "1"},
                                                 {"ZREMRANGEBYLEX", "text", "-", "+"},
                                                 {"ZLEXCOUNT", "text", "-", "+"},
                                                 {"ZUNIONSTORE", "z", "1", "text"},
                                                 {"ZMPOP", "1", "text", "MIN"},
                                                 {"GEOPOS", "text", "a"}}) {
    EXPECT_EQ(machine.run(command), wrong) << testing::PrintToString(command);
  }
}

TEST_F(SortedSetCommands, StoreOntoItsOwnSource) {
  machine.run({"ZADD", "z", "1", "a", "2", "b"});
  machine.run({"SADD", "s", "b"});
  EXPECT_EQ(machine.run({"ZUNIONSTORE", "z", "3", "z", "z", "s", "WEIGHTS", "1", "10", "100"}),
            n(2));
  EXPECT_EQ(machine.run({"ZRANGE", "z", "0", "-1", "WITHSCORES"}),
            Reply::pairs({b("a"), score(11), b("b"), score(122)}));
  EXPECT_EQ(machine.run({"ZRANGESTORE", "z", "z", "1", "1"}), n(1));
  EXPECT_EQ(machine.run({"ZRANGE", "z", "0", "-1"}), Reply::array({b("b")}));
}

TEST_F(SortedSetCommands, UnionWithALargeSet_KeepsItsOtherMembersAndTheSetItself) {
  machine.run({"ZADD", "large", "1", "a", "2", "b", "3", "c"});
  machine.run({"ZADD", "small", "5", "b", "7", "d"});
  const auto united = [&](const char* aggregate) {
    EXPECT_EQ(machine.run({"ZUNIONSTORE", "z", "2", "large", "small", "AGGREGATE", aggregate}),
              n(4));
    return machine.run({"ZRANGE", "z", "0", "-1", "WITHSCORES"});
  };
  EXPECT_EQ(united("SUM"),
            Reply::pairs({b("a"), score(1), b("c"), score(3), b("b"), score(7), b("d"), score(7)}));
  EXPECT_EQ(united("MIN"),
            Reply::pairs({b("a"), score(1), b("b"), score(2), b("c"), score(3), b("d"), score(7)}));
  EXPECT_EQ(machine.run({"ZRANGE", "large", "0", "-1"}), Reply::array({b("a"), b("b"), b("c")}));
}

TEST_F(SortedSetCommands, RangeOfNames_IsFoundIfTheyHaveTheOrderOfTheScores) {
  machine.run({"ZADD", "z", "1", "a", "2", "b", "3", "c", "4", "d"});
  const Reply found = Reply::array({b("b"), b("c")});
  EXPECT_EQ(machine.read({"ZRANGE", "z", "[b", "(d", "BYLEX"}), found);
  EXPECT_EQ(machine.read({"ZLEXCOUNT", "z", "(a", "[c"}), n(2));
  EXPECT_EQ(machine.run({"ZRANGESTORE", "y", "z", "[b", "[c", "BYLEX"}), n(2));
  EXPECT_EQ(machine.read({"ZRANGE", "y", "0", "-1"}), found);
  EXPECT_EQ(machine.run({"ZREMRANGEBYLEX", "z", "[b", "[c"}), n(2));
  EXPECT_EQ(machine.read({"ZRANGE", "z", "0", "-1"}), Reply::array({b("a"), b("d")}));
}

TEST_F(SortedSetCommands, ScanWithoutScores) {
  machine.run({"ZADD", "z", "1", "a", "2", "b"});
  EXPECT_EQ(machine.read({"ZSCAN", "z", "0", "NOSCORES", "COUNT", "5"}),
            Reply::array({b("0"), Reply::array({b("a"), b("b")})}));
  EXPECT_TRUE(machine.read({"ZSCAN", "z", "0", "NOVALUES"}).is_error());
}

TEST_F(SortedSetCommands, RandomMembers_AreDifferentUnlessTheCountIsNegative) {
  machine.run({"ZADD", "z", "1", "a", "2", "b", "3", "c"});
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    const Reply some = machine.read({"ZRANDMEMBER", "z", "2"}, {.seed = seed});
    const auto& members = std::get<Reply::Array>(some.value);
    ASSERT_EQ(members.size(), 2u);
    EXPECT_NE(members[0], members[1]);
  }
  const Reply repeated = machine.read({"ZRANDMEMBER", "z", "-9", "WITHSCORES"});
  EXPECT_EQ(std::get<Reply::Pairs>(repeated.value).items.size(), 18u);
}

// Redis keeps the last estimate in the value, and so gives it without reading the registers.
TEST_F(SortedSetCommands, HyperLogLog_WithAValidEstimate) {
  std::string value = "HYLL";
  value += std::string(12, '\0');
  value[4] = 1;
  value[8] = 77;
  value += "\x7f\xff";  // 16,384 registers with 0
  machine.run({"SET", "p", value});
  EXPECT_EQ(machine.run({"PFCOUNT", "p"}), n(77));
  EXPECT_EQ(machine.run({"PFCOUNT", "p", "none"}), n(0));
  machine.run({"PFADD", "p", "a"});
  EXPECT_EQ(machine.run({"PFCOUNT", "p"}), n(1));
}

TEST_F(SortedSetCommands, DamagedHyperLogLog_IsRefused) {
  const auto value = [](char encoding, std::string_view registers) {
    std::string text = "HYLL" + std::string(12, '\0') + std::string(registers);
    text[4] = encoding;
    text[15] = '\x80';
    return text;
  };
  const Reply damaged = Reply::error("INVALIDOBJ Corrupted HLL object detected");
  for (const std::string_view runs : {"", "\x7f", "\x7f\xff\x80", "\x7f\xf0"}) {
    const std::string text = value(1, runs);
    machine.run({"SET", "p", text});
    EXPECT_EQ(machine.run({"PFCOUNT", "p"}), damaged) << testing::PrintToString(runs);
    EXPECT_EQ(machine.run({"PFMERGE", "q", "p"}), damaged) << testing::PrintToString(runs);
    EXPECT_EQ(machine.run({"GET", "p"}), b(text));
  }
  for (const std::string& text : {std::string("HYLL"), value(0, "short"), value(2, "\x7f\xff")}) {
    machine.run({"SET", "p", text});
    EXPECT_EQ(machine.run({"PFADD", "p", "a"}),
              Reply::error("WRONGTYPE Key is not a valid HyperLogLog string value."));
  }
}

}  // namespace
}  // namespace holdfast::kv
