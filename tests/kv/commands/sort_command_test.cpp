#include <gtest/gtest.h>

#include "kv/listener.hpp"
#include "kv/machine.hpp"

// Tests of SORT that tests/differential cannot do.

namespace holdfast::kv {
namespace {

class SortCommand : public testing::Test {
 protected:
  SortCommand() { machine.raise_rules(); }
  Machine machine;
};

Reply texts(const Words& words) {
  Reply::Array items;
  for (const std::string& word : words) items.push_back(b(word));
  return Reply::array(std::move(items));
}

// The expected events are those of redis-server 7.0.
TEST_F(SortCommand, Events_AreThoseOfRedis) {
  expect_events({
      {{"RPUSH", "l", "2", "1"}, "rpush l"},
      {{"SORT", "l"}, ""},
      {{"SORT", "l", "STORE", "m"}, "sortstore m"},
      {{"SORT", "none", "STORE", "m"}, "del m"},
      {{"SORT", "none", "STORE", "m"}, ""},
  });
}

TEST_F(SortCommand, ByAndGet_ReadStringsAndFields) {
  machine.run_all({{"RPUSH", "l", "1", "2", "3", "4"},
                   {"MSET", "weight_1", "30", "weight_2", "10", "weight_3", "20"},
                   {"HSET", "item_2", "name", "two", "size", "9"},
                   {"HSET", "item_3", "name", "three", "size", "8"}});
  EXPECT_EQ(machine.read({"SORT_RO", "l", "BY", "weight_*"}), texts({"4", "2", "3", "1"}))
      << "without a weight, an element counts as zero";
  EXPECT_EQ(machine.read({"SORT_RO", "l", "BY", "item_*->size", "DESC", "LIMIT", "0", "2", "GET",
                          "#", "GET", "item_*->name"}),
            texts({"2", "two", "3", "three"}));
  EXPECT_EQ(machine.read({"SORT_RO", "l", "BY", "weight_*", "LIMIT", "1", "1", "GET", "item_*"}),
            Reply::array({kNull}))
      << "a hash is not a string";
}

// Redis replies in the order of its hash table, except with STORE and in scripts.
TEST_F(SortCommand, SetThatNeedNotBeSorted_IsSortedAsText) {
  machine.run({"SADD", "s", "b", "a", "10", "9"});
  EXPECT_EQ(machine.read({"SORT_RO", "s", "BY", "nothing"}), texts({"10", "9", "a", "b"}));
}

TEST_F(SortCommand, ResultThatReplacesItsSource_HasNoExpiry) {
  machine.run_all({{"SADD", "s", "3", "1", "2"}, {"PEXPIRE", "s", "500"}});
  EXPECT_EQ(machine.run({"SORT", "s", "STORE", "s"}), n(3));
  EXPECT_EQ(machine.read({"LRANGE", "s", "0", "-1"}), texts({"1", "2", "3"}));
  EXPECT_EQ(machine.run({"PTTL", "s"}), n(-1));
}

TEST_F(SortCommand, ElementThatIsNoNumber_LeavesTheDestinationAsItWas) {
  machine.run_all({{"RPUSH", "l", "1", "x"}, {"SET", "to", "old"}});
  EXPECT_EQ(machine.run({"SORT", "l", "STORE", "to"}),
            Reply::error("ERR One or more scores can't be converted into double"));
  EXPECT_EQ(machine.read({"GET", "to"}), b("old"));
}

}  // namespace
}  // namespace holdfast::kv
