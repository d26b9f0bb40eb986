#include <gtest/gtest.h>

#include "kv/listener.hpp"
#include "kv/machine.hpp"
#include "kv/request/transaction.hpp"

// Tests of streams that tests/differential cannot do: they set the clock, or need a newer version
// of Redis than 7.0.

namespace holdfast::kv {
namespace {

Reply entry(const std::string& id, const std::string& value = "v") {
  return Reply::array({b(id), Reply::array({b("f"), b(value)})});
}
Reply ids(const Words& texts) {
  Reply::Array replies;
  for (const std::string& text : texts) replies.push_back(b(text));
  return Reply::array(std::move(replies));
}
// The reply of XREAD for one stream.
Reply read(const std::string& key, Reply::Array entries) {
  return Reply::streams({b(key), Reply::array(std::move(entries))});
}

// Returns a field of a map.
Reply field(const Reply& map, std::string_view name) {
  const auto& items = std::get<Reply::Map>(map.value).items;
  for (std::size_t i = 0; i < items.size(); i += 2) {
    if (items[i] == b(std::string(name))) return items[i + 1];
  }
  return Reply::error("no such field");
}

class StreamCommands : public testing::Test {
 protected:
  explicit StreamCommands(std::uint32_t rules = kRules) { machine.raise_rules(rules); }

  void add(const Words& entry_ids) {
    for (const std::string& id : entry_ids) machine.run({"XADD", "s", id, "f", "v"});
  }
  // Returns [consumer, idle time, deliveries] of a pending entry of the group g.
  Reply::Array pending(const std::string& id) {
    const Reply rows =
        machine.read({"XPENDING", "s", "g", id, id, "1"}, {.now_ms = machine.now_ms});
    auto row = std::get<Reply::Array>(std::get<Reply::Array>(rows.value).at(0).value);
    row.erase(row.begin());
    return row;
  }

  Machine machine;
};

TEST_F(StreamCommands, Events_AreThoseOfRedis) {
  expect_events({
      {{"XADD", "s", "1-1", "f", "v"}, "xadd s"},
      {{"XADD", "s", "1-1", "f", "v"}, ""},
      {{"XADD", "s", "MAXLEN", "1", "1-2", "f", "v"}, "xadd s, xtrim s"},
      {{"XTRIM", "s", "MAXLEN", "1"}, ""},
      {{"XGROUP", "CREATE", "s", "g", "0"}, "xgroup-create s"},
      {{"XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">"}, "xgroup-createconsumer s"},
      {{"XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", "0"}, ""},
      {{"XACK", "s", "g", "1-2"}, ""},
      {{"XGROUP", "CREATECONSUMER", "s", "g", "bob"}, "xgroup-createconsumer s"},
      {{"XGROUP", "CREATECONSUMER", "s", "g", "bob"}, ""},
      {{"XGROUP", "DELCONSUMER", "s", "g", "bob"}, "xgroup-delconsumer s"},
      {{"XGROUP", "SETID", "s", "g", "$"}, "xgroup-setid s"},
      {{"XGROUP", "DESTROY", "s", "g"}, "xgroup-destroy s"},
      {{"XGROUP", "DESTROY", "s", "g"}, ""},
      {{"XSETID", "s", "5-0"}, "xsetid s"},
      {{"XDEL", "s", "1-2"}, "xdel s"},
      {{"XDEL", "s", "1-2"}, ""},
      {{"XTRIM", "s", "MAXLEN", "0"}, ""},
  });
}

TEST_F(StreamCommands, IdFromTheClock_IsAboveTheLastOneEvenIfThatIsInTheFuture) {
  EXPECT_EQ(machine.run({"XADD", "s", "*", "f", "v"}), b("1000000-0"));
  EXPECT_EQ(machine.run({"XADD", "s", "*", "f", "v"}), b("1000000-1"));
  machine.now_ms += 5;
  EXPECT_EQ(machine.run({"XADD", "s", "*", "f", "v"}), b("1000005-0"));
  EXPECT_EQ(machine.run({"XADD", "s", "2000000-18446744073709551615", "f", "v"}),
            b("2000000-18446744073709551615"));
  EXPECT_TRUE(machine.run({"XADD", "s", "2000000-*", "f", "v"}).is_error());
  EXPECT_EQ(machine.run({"XADD", "s", "*", "f", "v"}), b("2000001-0"));
}

// Redis removes whole nodes of 100 entries, and tests of clients expect the numbers that follow.
TEST_F(StreamCommands, ApproximateTrimming_RemovesWholeHundredsOrAll) {
  for (int i = 0; i < 350; ++i) machine.run({"XADD", "s", "1-*", "f", "v"});
  EXPECT_EQ(machine.run({"XTRIM", "s", "MAXLEN", "~", "251"}), n(0));
  EXPECT_EQ(machine.run({"XTRIM", "s", "MAXLEN", "~", "250"}), n(100));
  EXPECT_EQ(machine.run({"XTRIM", "s", "MAXLEN", "~", "0", "LIMIT", "199"}), n(100));
  EXPECT_EQ(machine.run({"XTRIM", "s", "MINID", "~", "1-299"}), n(0));
  EXPECT_EQ(machine.run({"XTRIM", "s", "MAXLEN", "~", "0"}), n(150));
  EXPECT_EQ(machine.run({"XLEN", "s"}), n(0));
  EXPECT_EQ(machine.run({"EXISTS", "s"}), n(1)) << "a stream may be empty";
}

// The nodes keep their places in the stream if a part of the first one is removed.
TEST_F(StreamCommands, ApproximateTrimming_AfterAnExactOne) {
  for (int i = 0; i < 350; ++i) machine.run({"XADD", "s", "1-*", "f", "v"});
  EXPECT_EQ(machine.run({"XTRIM", "s", "MAXLEN", "280"}), n(70));
  EXPECT_EQ(machine.run({"XTRIM", "s", "MAXLEN", "~", "251"}), n(0));
  EXPECT_EQ(machine.run({"XTRIM", "s", "MAXLEN", "~", "249"}), n(30));
  EXPECT_EQ(machine.run({"XTRIM", "s", "MAXLEN", "~", "100"}), n(100));
}

TEST_F(StreamCommands, PendingEntry_KnowsWhenAndHowOftenItWasDelivered) {
  add({"1-1"});
  machine.run({"XGROUP", "CREATE", "s", "g", "0"});
  EXPECT_EQ(machine.run({"XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">"}),
            read("s", {entry("1-1")}));
  machine.now_ms += 700;
  EXPECT_EQ(pending("1-1"), (Reply::Array{b("ann"), n(700), n(1)}));
  EXPECT_EQ(machine.run({"XCLAIM", "s", "g", "bob", "701", "1-1"}), Reply::array({}));
  EXPECT_EQ(machine.run({"XCLAIM", "s", "g", "bob", "700", "1-1"}), Reply::array({entry("1-1")}));
  EXPECT_EQ(pending("1-1"), (Reply::Array{b("bob"), n(0), n(2)}));
  machine.now_ms += 50;
  EXPECT_EQ(machine.run({"XREADGROUP", "GROUP", "g", "bob", "STREAMS", "s", "0"}),
            read("s", {entry("1-1")}));
  EXPECT_EQ(pending("1-1"), (Reply::Array{b("bob"), n(0), n(3)}));
  machine.run({"XCLAIM", "s", "g", "ann", "0", "1-1", "IDLE", "400", "RETRYCOUNT", "9"});
  EXPECT_EQ(pending("1-1"), (Reply::Array{b("ann"), n(400), n(9)}));
  machine.run({"XCLAIM", "s", "g", "ann", "0", "1-1", "TIME", "99999999999", "JUSTID"});
  EXPECT_EQ(pending("1-1"), (Reply::Array{b("ann"), n(0), n(9)})) << "not in the future";
}

TEST_F(StreamCommands, Consumers_TellWhenTheyAskedAndWhenTheyGotEntries) {
  machine.run({"XGROUP", "CREATE", "s", "g", "0", "MKSTREAM"});
  machine.run({"XREADGROUP", "GROUP", "g", "bob", "STREAMS", "s", ">"});
  add({"1-1"});
  machine.run({"XREADGROUP", "GROUP", "g", "alice", "STREAMS", "s", ">"});
  machine.now_ms += 10;
  machine.run({"XREADGROUP", "GROUP", "g", "alice", "STREAMS", "s", ">"});
  machine.now_ms += 1;
  const Reply reply = machine.run({"XINFO", "CONSUMERS", "s", "g"});
  const auto& consumers = std::get<Reply::Array>(reply.value);
  ASSERT_EQ(consumers.size(), 2U);
  EXPECT_EQ(field(consumers[0], "name"), b("alice")) << "by name, not by its length";
  EXPECT_EQ(field(consumers[0], "idle"), n(1));
  EXPECT_EQ(field(consumers[0], "inactive"), n(11));
  EXPECT_EQ(field(consumers[1], "name"), b("bob"));
  EXPECT_EQ(field(consumers[1], "idle"), n(11));
  EXPECT_EQ(field(consumers[1], "inactive"), n(-1));
}

// Catches a reply that is built for each name before the group has moved on.
TEST_F(StreamCommands, StreamNamedTwice_IsDeliveredOnce) {
  add({"1-1"});
  machine.run({"XGROUP", "CREATE", "s", "g", "0"});
  EXPECT_EQ(machine.run({"XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", "s", ">", ">"}),
            read("s", {entry("1-1")}));
}

TEST_F(StreamCommands, AutoClaim_ContinuesWhereItStopped) {
  add({"1-1", "1-2", "1-3", "1-4"});
  machine.run({"XGROUP", "CREATE", "s", "g", "0"});
  machine.run({"XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">"});
  machine.run({"XDEL", "s", "1-2"});
  EXPECT_EQ(machine.run({"XAUTOCLAIM", "s", "g", "bob", "0", "-", "COUNT", "2", "JUSTID"}),
            Reply::array({b("1-3"), ids({"1-1"}), ids({"1-2"})}));
  EXPECT_EQ(machine.run({"XAUTOCLAIM", "s", "g", "bob", "0", "1-3", "COUNT", "2", "JUSTID"}),
            Reply::array({b("0-0"), ids({"1-3", "1-4"}), ids({})}));
  EXPECT_EQ(machine.run({"XPENDING", "s", "g"}),
            Reply::array({n(3), b("1-1"), b("1-4"), Reply::array({ids({"bob", "3"})})}));
}

TEST_F(StreamCommands, PlusInXread_MeansTheNewestEntry) {
  EXPECT_EQ(machine.read({"XREAD", "STREAMS", "s", "+"}), Reply::null_array());
  add({"1-1", "1-2", "1-3"});
  machine.run({"XDEL", "s", "1-3"});
  EXPECT_EQ(machine.read({"XREAD", "STREAMS", "s", "+"}), read("s", {entry("1-2")}));
}

TEST_F(StreamCommands, DeletionOfEntriesThatGroupsNeed) {
  add({"1-1", "1-2", "1-3"});
  machine.run({"XGROUP", "CREATE", "s", "g", "0"});
  machine.run({"XGROUP", "CREATE", "s", "h", "1-2"});
  machine.run({"XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">"});
  EXPECT_EQ(machine.run({"XDELEX", "s", "ACKED", "IDS", "2", "1-1", "9-9"}),
            Reply::array({n(2), n(2)}))
      << "g has the first one pending, and may still get the second one";
  EXPECT_EQ(machine.run({"XACKDEL", "s", "g", "ACKED", "IDS", "2", "1-1", "1-3"}),
            Reply::array({n(1), n(2)}))
      << "h has not got 1-3 yet";
  EXPECT_EQ(machine.run({"XACKDEL", "s", "g", "IDS", "1", "1-1"}), Reply::array({n(-1)}));
  EXPECT_EQ(machine.run({"XDELEX", "s", "DELREF", "IDS", "1", "1-2"}), Reply::array({n(1)}));
  EXPECT_EQ(machine.run({"XPENDING", "s", "g"}),
            Reply::array({n(0), kNull, kNull, Reply::null_array()}));
  EXPECT_EQ(machine.run({"XLEN", "s"}), n(1));
  EXPECT_TRUE(machine.run({"XDELEX", "s", "IDS", "2", "1-3"}).is_error());
}

// All replies of a transaction are in memory at the same time, so their length is limited.
// With these rules, a transaction has a lower limit for replies, and is not undone.
struct StreamCommandsWithoutUndo : StreamCommands {
  StreamCommandsWithoutUndo() : StreamCommands(feature::kUndo.since - 1) {}
};

TEST_F(StreamCommandsWithoutUndo, TooLongReplyToAConsumer_ChangesNothing) {
  const std::string value(1 << 20, 'x');
  for (int i = 0; i < 65; ++i) machine.run({"XADD", "s", "1-*", "f", value});
  machine.run({"XGROUP", "CREATE", "s", "g", "0"});
  const Words read_all = {"XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">"};
  const auto in_transaction = [&](const Words& command) {
    TransactionWords words(0);
    words.command(views(command));
    return std::get<Reply::Array>(machine.run(words.words()).value).at(0);
  };
  EXPECT_TRUE(in_transaction(read_all).is_error());
  EXPECT_EQ(
      field(std::get<Reply::Array>(machine.run({"XINFO", "GROUPS", "s"}).value).at(0), "consumers"),
      n(0));
  EXPECT_FALSE(machine.run(read_all).is_error()) << "outside a transaction, the limit is higher";
  EXPECT_TRUE(in_transaction({"XAUTOCLAIM", "s", "g", "bob", "0", "0"}).is_error());
  EXPECT_EQ(pending("1-0").at(0), b("ann"));
}

}  // namespace
}  // namespace holdfast::kv
