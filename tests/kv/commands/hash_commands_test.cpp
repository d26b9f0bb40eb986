#include <gtest/gtest.h>

#include <set>

#include "kv/listener.hpp"
#include "kv/machine.hpp"

// Tests of hashes that tests/differential cannot do: those of events and of what Redis 7.0 does not
// have, above all fields that expire.

namespace holdfast::kv {
namespace {

Reply list(std::vector<Reply> items) {
  return Reply::array(std::move(items));
}

class HashCommands : public testing::Test {
 protected:
  HashCommands() { machine.raise_rules(); }

  Machine machine;
};

// The expected events are those of redis-server 7.0.
TEST_F(HashCommands, Events_AreThoseOfRedis) {
  expect_events({
      {{"HSET", "h", "a", "1", "b", "2"}, "hset h"},
      {{"HSETNX", "h", "a", "1"}, ""},
      {{"HSETNX", "h", "c", "1"}, "hset h"},
      {{"HINCRBY", "h", "a", "1"}, "hincrby h"},
      {{"HINCRBYFLOAT", "h", "a", "1.5"}, "hincrbyfloat h"},
      {{"HMSET", "h", "d", "1"}, "hset h"},
      {{"HDEL", "h", "x"}, ""},
      {{"HDEL", "h", "a", "b"}, "hdel h"},
      {{"HDEL", "h", "c", "d"}, "hdel h, del h"},
  });
}

TEST_F(HashCommands, EventsOfExpiringFields) {
  expect_events({
      {{"HSET", "h", "a", "1", "b", "2", "c", "3"}, "hset h"},
      {{"HEXPIRE", "h", "10", "FIELDS", "1", "x"}, ""},
      {{"HEXPIRE", "h", "10", "FIELDS", "1", "a"}, "hexpire h"},
      {{"HPERSIST", "h", "FIELDS", "1", "a"}, "hpersist h"},
      {{"HPERSIST", "h", "FIELDS", "1", "a"}, ""},
      {{"HEXPIREAT", "h", "0", "FIELDS", "1", "a"}, "hdel h"},
      {{"HGETEX", "h", "FIELDS", "1", "b"}, ""},
      {{"HGETEX", "h", "PX", "10", "FIELDS", "1", "b"}, "hexpire h"},
      {{"HSETEX", "h", "PX", "10", "FIELDS", "1", "b", "1"}, "hset h, hexpire h"},
      {{"HGETDEL", "h", "FIELDS", "2", "b", "c"}, "hdel h, del h"},
  });
}

TEST_F(HashCommands, ExpiredField_CountsAsDeleted) {
  machine.run({"HSET", "h", "stays", "1", "goes", "2"});
  EXPECT_EQ(machine.run({"HPEXPIRE", "h", "100", "FIELDS", "2", "goes", "none"}),
            list({n(1), n(-2)}));
  EXPECT_EQ(machine.run({"HPTTL", "h", "FIELDS", "3", "goes", "stays", "none"}),
            list({n(100), n(-1), n(-2)}));
  EXPECT_EQ(machine.run({"HTTL", "h", "FIELDS", "1", "goes"}), list({n(1)})) << "rounded up";
  EXPECT_EQ(machine.run({"HPEXPIRETIME", "h", "FIELDS", "1", "goes"}), list({n(1'000'100)}));
  EXPECT_EQ(machine.run({"HEXPIRETIME", "h", "FIELDS", "1", "goes"}), list({n(1001)}));
  machine.now_ms += 99;
  EXPECT_EQ(machine.run({"HGET", "h", "goes"}), b("2"));
  machine.now_ms += 1;
  EXPECT_EQ(machine.run({"HGET", "h", "goes"}), kNull);
  EXPECT_EQ(machine.run({"HLEN", "h"}), n(1));
  EXPECT_EQ(machine.run({"HSET", "h", "goes", "3"}), n(1)) << "it is a new field";
  EXPECT_EQ(machine.run({"HTTL", "h", "FIELDS", "1", "goes"}), list({n(-1)}));
}

TEST_F(HashCommands, LastFieldExpires_DeletesTheKey) {
  machine.run({"HSET", "h", "f", "1"});
  machine.run({"HPEXPIRE", "h", "100", "FIELDS", "1", "f"});
  machine.now_ms += 100;
  EXPECT_EQ(machine.run({"EXISTS", "h"}), n(0));
  EXPECT_EQ(machine.run({"SET", "h", "text", "NX"}), kOk);
}

// Expired fields are removed in steps, so many of them are still there at first.
TEST_F(HashCommands, ManyFieldsExpireAtOnce_AllCountAsDeletedAtOnce) {
  constexpr int kFields = 50'000;
  Words set{"HSET", "h", "stays", "1"};
  Words expire{"HPEXPIRE", "h", "100", "FIELDS", std::to_string(kFields)};
  for (int i = 0; i < kFields; ++i) {
    const std::string name = "f" + std::to_string(i);
    set.insert(set.end(), {name, "value"});
    expire.push_back(name);
  }
  machine.run(set);
  machine.run(expire);
  machine.run({"COPY", "h", "other"});
  machine.run({"HDEL", "other", "stays"});
  machine.now_ms += 100;
  EXPECT_EQ(
      machine.run_all({{"HLEN", "h"},
                       {"HGET", "h", "f7"},
                       {"HKEYS", "h"},
                       {"HRANDFIELD", "h"},
                       {"HRANDFIELD", "h", "5"},
                       {"HSETNX", "h", "f7", "new"},
                       {"HINCRBY", "h", "f8", "5"},
                       {"HPERSIST", "h", "FIELDS", "1", "f9"},
                       {"HDEL", "h", "f10"},
                       {"HLEN", "h"},
                       {"EXISTS", "other"},
                       {"TYPE", "other"}}),
      (std::vector<Reply>{n(1), kNull, list({b("stays")}), b("stays"), list({b("stays")}), n(1),
                          n(5), list({n(-2)}), n(0), n(3), n(0), Reply::status("none")}));
  EXPECT_EQ(machine.run({"HDEL", "h", "stays", "f7", "f8"}), n(3));
  EXPECT_EQ(machine.run({"EXISTS", "h"}), n(0)) << "only expired fields are left";
}

TEST_F(HashCommands, Expire_ObeysItsCondition) {
  machine.run({"HSET", "h", "never", "1", "later", "2"});
  machine.run({"HPEXPIRE", "h", "1000", "FIELDS", "1", "later"});
  const std::vector<std::tuple<std::string, std::string, int, int>> cases = {
      // condition, milliseconds, replies for the two fields
      {"NX", "500", 1, 0},  {"XX", "500", 0, 1}, {"GT", "500", 0, 0},  {"GT", "1000", 0, 0},
      {"GT", "1001", 0, 1}, {"LT", "500", 1, 1}, {"LT", "1000", 1, 0}, {"LT", "0", 2, 2},
  };
  for (const auto& [condition, ms, never, later] : cases) {
    machine.run({"COPY", "h", "copy", "REPLACE"});
    EXPECT_EQ(machine.run({"HPEXPIRE", "copy", ms, condition, "FIELDS", "2", "never", "later"}),
              list({n(never), n(later)}))
        << condition << " " << ms;
  }
}

TEST_F(HashCommands, ChangedField_KeepsOrLosesItsExpiry) {
  const std::vector<std::pair<Words, int>> cases = {
      {{"HINCRBY", "h", "f", "1"}, 5000},
      {{"HINCRBYFLOAT", "h", "f", "1"}, 5000},
      {{"HSETEX", "h", "KEEPTTL", "FIELDS", "1", "f", "2"}, 5000},
      {{"HSETEX", "h", "PX", "70", "FIELDS", "1", "f", "2"}, 70},
      {{"HGETEX", "h", "PX", "80", "FIELDS", "1", "f"}, 80},
      {{"HGETEX", "h", "PERSIST", "FIELDS", "1", "f"}, -1},
      {{"HSETEX", "h", "FIELDS", "1", "f", "2"}, -1},
      {{"HSET", "h", "f", "2"}, -1},
  };
  for (const auto& [change, ttl] : cases) {
    machine.run({"HSETEX", "h", "PX", "5000", "FIELDS", "1", "f", "1"});
    EXPECT_FALSE(machine.run(change).is_error());
    EXPECT_EQ(machine.run({"HPTTL", "h", "FIELDS", "1", "f"}), list({n(ttl)}))
        << testing::PrintToString(change);
  }
}

TEST_F(HashCommands, SetWithExpiry_SetsAllFieldsOrNone) {
  machine.run({"HSET", "h", "a", "1"});
  const auto set = [&](const std::string& condition, const std::string& field) {
    return machine.run({"HSETEX", "h", condition, "FIELDS", "2", "a", "2", field, "2"});
  };
  EXPECT_EQ(set("FNX", "b"), n(0));
  EXPECT_EQ(set("FXX", "b"), n(0));
  EXPECT_EQ(set("NX", "b"), n(0));
  EXPECT_EQ(machine.run({"HMGET", "h", "a", "b"}), list({b("1"), kNull}));
  EXPECT_EQ(set("FXX", "a"), n(1));
  EXPECT_EQ(set("XX", "b"), n(1));
  EXPECT_EQ(machine.run({"HMGET", "h", "a", "b"}), list({b("2"), b("2")}));
}

TEST_F(HashCommands, GetAndDelete_RepliesWithTheOldValues) {
  machine.run({"HSET", "h", "a", "1", "b", "2"});
  EXPECT_EQ(machine.run({"HGETDEL", "h", "FIELDS", "2", "a", "x"}), list({b("1"), kNull}));
  EXPECT_EQ(machine.run({"HGETDEL", "h", "FIELDS", "1", "a"}), list({kNull}));
  EXPECT_EQ(machine.run({"HLEN", "h"}), n(1));
}

TEST_F(HashCommands, MalformedFieldLists_ChangeNothing) {
  machine.run({"HSET", "h", "a", "1"});
  for (const Words& wrong : std::vector<Words>{
           {"HGETDEL", "h", "FIELDS", "2", "a"},
           {"HGETDEL", "h", "FIELDS", "0", "a"},
           {"HGETDEL", "h", "FIELD", "1", "a"},
           {"HEXPIRE", "h", "-1", "FIELDS", "1", "a"},
           {"HEXPIRE", "h", "9999999999999", "FIELDS", "1", "a"},
           {"HEXPIRE", "h", "1", "NX", "FIELDS", "1"},
           {"HEXPIRE", "h", "1", "ZZ", "FIELDS", "1", "a"},
           {"HGETEX", "h", "EX", "1", "PERSIST", "FIELDS", "1", "a"},
           {"HGETEX", "h", "PERSIST", "a", "b", "c"},
           {"HSETEX", "h", "EX", "1", "FIELDS", "1", "a"},
           {"HSETEX", "h", "FNX", "FXX", "FIELDS", "1", "a", "2"},
           {"HSETEX", "h", "PERSIST", "FIELDS", "1", "a", "2"},
       }) {
    EXPECT_TRUE(machine.run(wrong).is_error()) << testing::PrintToString(wrong);
  }
  EXPECT_EQ(machine.run({"HGETALL", "h"}), Reply::map({b("a"), b("1")}));
  EXPECT_EQ(machine.run({"HTTL", "h", "FIELDS", "1", "a"}), list({n(-1)}));
}

TEST_F(HashCommands, Scan_CanLeaveOutTheValues) {
  machine.run({"HSET", "h", "a", "1", "b", "2"});
  EXPECT_EQ(machine.run({"HSCAN", "h", "0", "NOVALUES", "MATCH", "*"}),
            list({b("0"), list({b("a"), b("b")})}));
}

TEST_F(HashCommands, RandomFields_AreDifferentUnlessTheCountIsNegative) {
  Words set{"HSET", "h"};
  for (int i = 0; i < 300; ++i) set.insert(set.end(), {std::to_string(i), "v"});
  machine.run(set);
  std::set<std::string> seen;
  for (std::uint64_t seed = 0; seed < 6000; ++seed) {
    const Reply some = machine.read({"HRANDFIELD", "h", "2"}, {.seed = seed});
    const auto& fields = std::get<Reply::Array>(some.value);
    ASSERT_EQ(fields.size(), 2u);
    EXPECT_NE(fields[0], fields[1]);
    for (const Reply& field : fields) {
      seen.emplace(std::get<Reply::Bulk>(field.value).bytes.view());
    }
  }
  EXPECT_EQ(seen.size(), 300u);
  const Reply repeated = machine.read({"HRANDFIELD", "h", "-999", "WITHVALUES"});
  EXPECT_EQ(std::get<Reply::Pairs>(repeated.value).items.size(), 2u * 999);
}

}  // namespace
}  // namespace holdfast::kv
