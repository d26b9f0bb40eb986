#include "kv/store/notifier.hpp"

#include <gtest/gtest.h>

#include <map>
#include <set>

#include "kv/listener.hpp"
#include "kv/request/transaction.hpp"
#include "kv/snapshots.hpp"

namespace holdfast::kv {
namespace {

TEST(EventSetting, Letters_AreShownInTheOrderOfRedis) {
  const std::vector<std::pair<std::string, std::string>> cases{
      {"", ""}, {"AKE", "AKE"}, {"KE$gxn", "g$xnKE"}, {"EKg$lshzxetd", "AKE"}, {"AKEn", "AnKE"}};
  for (const auto& [given, shown] : cases) {
    const auto setting = EventSetting::parse(given);
    ASSERT_TRUE(setting) << given;
    EXPECT_EQ(setting->letters(), shown) << given;
    EXPECT_EQ(EventSetting::from_bits(setting->bits())->letters(), shown);
  }
  for (const char* wrong : {"Q", "KEm", "a"}) EXPECT_FALSE(EventSetting::parse(wrong)) << wrong;
}

// The expected events are those of redis-server 7.0.
TEST(KeyEvents, OfEachCommand_AreThoseOfRedis) {
  const std::vector<std::pair<Words, std::string>> steps{
      {{"SET", "a", "1"}, "set a"},
      {{"SET", "a", "2", "EX", "100"}, "set a, expire a"},
      {{"SET", "a", "2", "KEEPTTL"}, "set a"},
      {{"SET", "a", "1", "PXAT", "1"}, "set a, expire a, expired a"},
      {{"SETNX", "b", "1"}, "set b"},
      {{"SETNX", "b", "1"}, ""},
      {{"SETEX", "b", "10", "1"}, "set b, expire b"},
      {{"GETSET", "b", "2"}, "set b"},
      {{"MSET", "a", "1", "b", "2"}, "set a, set b"},
      {{"MSETNX", "x", "1", "y", "2"}, "set x, set y"},
      {{"INCR", "a"}, "incrby a"},
      {{"DECRBY", "a", "3"}, "incrby a"},
      {{"INCRBYFLOAT", "a", "1.5"}, "incrbyfloat a"},
      {{"APPEND", "a", "1"}, "append a"},
      {{"SETRANGE", "a", "0", "z"}, "setrange a"},
      {{"SETRANGE", "a", "0", ""}, ""},
      {{"SETBIT", "a", "1", "0"}, "setbit a"},
      {{"SETBIT", "a", "1", "0"}, ""},
      {{"BITFIELD", "a", "SET", "u8", "0", "1", "SET", "u8", "8", "2"}, "setbit a"},
      {{"BITFIELD", "a", "SET", "u8", "0", "1", "INCRBY", "u8", "8", "0"}, ""},
      {{"BITFIELD", "a", "GET", "u8", "0"}, ""},
      {{"BITOP", "AND", "q", "a", "b"}, "set q"},
      {{"BITOP", "AND", "q", "nope"}, "del q"},
      {{"GETEX", "b", "EX", "10"}, "expire b"},
      {{"GETEX", "b", "PERSIST"}, "persist b"},
      {{"GETEX", "b"}, ""},
      {{"GETEX", "b", "PXAT", "1"}, "del b"},
      {{"EXPIRE", "a", "10"}, "expire a"},
      {{"EXPIRE", "a", "10", "NX"}, ""},
      {{"PERSIST", "a"}, "persist a"},
      {{"PERSIST", "a"}, ""},
      {{"EXPIRE", "a", "-1"}, "del a"},
      {{"RENAME", "x", "c"}, "rename_from x, rename_to c"},
      {{"RENAME", "c", "c"}, ""},
      {{"COPY", "c", "w"}, "copy_to w"},
      {{"DEL", "c", "w", "nope"}, "del c, del w"},
      {{"GETDEL", "y"}, "del y"},
      {{"SET", "m", "1"}, "set m"},
      {{"FLUSHALL"}, ""},
  };
  expect_events(steps);
}

TEST(KeyEvents, OfAnotherDatabase_NameIt) {
  Listener listener("KEg");
  listener.run({"SET", "k", "v"});
  EXPECT_EQ(listener.run({"MOVE", "k", "3"}).messages,
            (std::vector<std::string>{"__keyspace@0__:k move_from", "__keyevent@0__:move_from k",
                                      "__keyspace@3__:k move_to", "__keyevent@3__:move_to k"}));
}

TEST(KeyEvents, KeyThatExpires_IsReportedOnce) {
  Listener listener("xE");
  listener.run({"SET", "k", "v", "PX", "50"});
  listener.now_ms += 50;
  const Heard heard = listener.run({"SET", "other", "v"});
  EXPECT_EQ(heard.messages, std::vector<std::string>{"__keyevent@0__:expired k"});
  EXPECT_TRUE(heard.changes.contains("k"));
  EXPECT_TRUE(listener.run({"SET", "k", "v"}).messages.empty());
}

// Reads don't find these keys any more, although only a part of them has been removed.
TEST(KeyEvents, MoreKeysExpireThanOneEntryRemoves_EachIsReportedAtOnce) {
  Listener listener;
  for (int i = 0; i < 1001; ++i) {
    listener.run({"SET", "k" + std::to_string(i), "v", "PX", "50"});
  }
  listener.now_ms += 50;
  const std::set<std::string> changes = listener.run({"GET", "other"}).changes;
  EXPECT_EQ(changes.size(), 1001u);
  EXPECT_FALSE(changes.contains("(all)"));
  EXPECT_EQ(listener.run({"GET", "other"}).changes.size(), 1u) << "the last one is removed";
  EXPECT_TRUE(listener.run({"GET", "other"}).changes.empty());
}

// Clients keep values in their caches until they are told about a change.
TEST(KeyEvents, EachWriteCommand_ReportsTheKeysThatItChanges) {
  const std::vector<std::string> keys{"a", "b", "c"};
  const std::vector<Words> commands{{"SET", "a", "1"},
                                    {"SETRANGE", "b", "3", "x"},
                                    {"SETBIT", "c", "9", "1"},
                                    {"APPEND", "a", "1"},
                                    {"INCR", "a"},
                                    {"EXPIRE", "a", "100"},
                                    {"PERSIST", "a"},
                                    {"RENAME", "a", "b"},
                                    {"COPY", "b", "a"},
                                    {"GETDEL", "a"},
                                    {"MSET", "a", "1", "c", "2"},
                                    {"BITOP", "NOT", "b", "a"},
                                    {"GETEX", "a", "EX", "10"},
                                    {"SWAPDB", "0", "1"},
                                    {"SWAPDB", "0", "1"},
                                    {"UNLINK", "a", "b"},
                                    {"MOVE", "c", "1"},
                                    {"FLUSHALL"}};
  Listener listener;
  const auto value_of = [&](const std::string& key) {
    return std::pair(listener.state.read(views({"GET", key})),
                     listener.state.read(views({"PEXPIRETIME", key})));
  };
  for (const Words& command : commands) {
    std::map<std::string, std::pair<Reply, Reply>> before;
    for (const std::string& key : keys) before.emplace(key, value_of(key));
    const Heard heard = listener.run(command);
    for (const std::string& key : keys) {
      if (value_of(key) == before.at(key) || heard.changes.contains("(all)")) continue;
      EXPECT_TRUE(heard.changes.contains(key)) << key << " " << testing::PrintToString(command);
    }
  }
}

TEST(Publish, IsReportedBeforeItsReply_WhichNamesTheChannel) {
  Listener listener;
  const Heard heard = listener.run({"PUBLISH", "news", "hello"});
  EXPECT_EQ(heard.messages, std::vector<std::string>{"news hello"});
  const Reply receivers{Reply::Receivers{"news", false}};
  EXPECT_EQ(heard.replies, std::vector<Reply>{receivers});
  EXPECT_EQ(listener.run({"SPUBLISH", "news", "hello"}).messages,
            std::vector<std::string>{"shard news hello"});
}

TEST(Publish, InASession_HappensOnce) {
  Listener listener;
  const Reply opened = listener.run({"SESSION", "OPEN"}).replies.at(0);
  const std::string session = std::to_string(std::get<std::int64_t>(opened.value));
  const Words once{"ONCE", session, "1", "PUBLISH", "news", "hello"};
  const Heard first = listener.run(once);
  const Heard repeated = listener.run(once);
  EXPECT_EQ(first.messages.size(), 1u);
  EXPECT_TRUE(repeated.messages.empty());
  EXPECT_EQ(first.replies, repeated.replies);
}

TEST(Publish, BeforeAllNodesKnowIt_IsRefused) {
  Machine machine;
  EXPECT_TRUE(error_of(machine.run({"PUBLISH", "news", "hello"})).contains("as soon as all nodes"));
}

TEST(KeyEvents, Setting_IsPartOfTheStateAndOfSnapshots) {
  Listener listener("KEA");
  const std::uint64_t digest = listener.state.digest();
  auto built = state_from(snapshot_of(listener.state));
  ASSERT_TRUE(built);
  EXPECT_EQ(built->key_events().letters(), "AKE");
  EXPECT_EQ(built->digest(), digest);
}

TEST(DocumentEvents, OnlyChanges_HaveTheNameOfTheirCommand) {
  expect_events({{{"JSON.SET", "k", "$", R"({"a":[],"b":true,"n":1,"s":""})"}, "json.set k"},
                 {{"JSON.SET", "k", "$", "1", "NX"}, ""},
                 {{"JSON.MSET", "k", "$.n", "2", "l", "$", "1"}, "json.mset k, json.mset l"},
                 {{"JSON.MERGE", "k", "$.n", "3"}, "json.merge k"},
                 {{"JSON.NUMMULTBY", "k", "$.n", "2"}, "json.nummultby k"},
                 {{"JSON.NUMINCRBY", "k", "$.s", "1"}, ""},
                 {{"JSON.TOGGLE", "k", "$.b"}, "json.toggle k"},
                 {{"JSON.STRAPPEND", "k", "$.s", R"("x")"}, "json.strappend k"},
                 {{"JSON.ARRAPPEND", "k", "$.a", "1", "2"}, "json.arrappend k"},
                 {{"JSON.ARRINSERT", "k", "$.a", "0", "0"}, "json.arrinsert k"},
                 {{"JSON.ARRPOP", "k", "$.a"}, "json.arrpop k"},
                 {{"JSON.ARRTRIM", "k", "$.a", "0", "0"}, "json.arrtrim k"},
                 {{"JSON.CLEAR", "k", "$.a"}, "json.clear k"},
                 {{"JSON.DEL", "k", "$.missing"}, ""},
                 {{"JSON.FORGET", "k"}, "json.del k"}});
}

}  // namespace
}  // namespace holdfast::kv
