// Tests the order of requests within a connection, and between a closed connection and a later one.

#include <gtest/gtest.h>

#include "frontend/node.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

using Requests = std::vector<std::string>;

// Two connections to one node. `closed` is closed while its requests are still pending, and the
// client then sends new requests over `later`.
struct AfterClose : testing::Test {
  void close(const std::list<std::string>& backlog = {}) {
    closed.note_close(backlog);
    closed.disconnect();
  }
  // Returns the requests that were submitted since the last call.
  Requests submitted() {
    Requests all;
    for (const auto& request : std::exchange(node.submitted, {}))
      all.push_back(request.args[0] + " " + request.args.back());
    return all;
  }
  Requests send(std::string_view bytes) {
    later.send(bytes);
    return submitted();
  }
  Requests wake(Instant now = {}) {
    for (const std::uint64_t id : node.shared.abandoned_writes.take_woken(now)) {
      Connection& woken = id == closed.id() ? closed : *later.connection;
      woken.wake<CloseOrder>(now);
      woken.end_turn(now);
    }
    return submitted();
  }
  void begin(std::string_view bytes) {
    closed.receive({}, bytes);
    submitted();
  }
  static kv::Reply unknown() {
    return kv::Reply::error(resp::ErrorCode::kUnknownOutcome, {"lost"});
  }

  Client later;
  FakeNode& node = later.node;
  Connection closed{6, "client:6", later.settings, node.services, Instant()};
};

TEST_F(AfterClose, WriteIsUnderWay_ReadOfItsSlotWaits) {
  begin("SET {a}1 paid\r\n");
  close();
  EXPECT_EQ(send("GET b\r\nGET {a}2\r\n"), Requests{"GET b"});
  EXPECT_TRUE(closed.has_abandoned_writes());
  closed.complete({}, 1, kv::kOk);
  EXPECT_FALSE(closed.has_abandoned_writes());
  EXPECT_EQ(wake(), Requests{"GET {a}2"});
  EXPECT_TRUE(node.shared.abandoned_writes.empty());
}

TEST_F(AfterClose, WriteIsUnderWay_LaterWriteFollowsItIntoTheLog) {
  begin("SET a paid\r\n");
  close();
  EXPECT_EQ(send("SET a shipped\r\n"), Requests{"SET shipped"});
}

TEST_F(AfterClose, StoreMayGetShards_LaterWriteWaitsForTheReply) {
  later.settings.shard_listen = Address{"host", 1};
  begin("SET a paid\r\n");
  close();
  EXPECT_EQ(send("SET a shipped\r\n"), Requests());
  closed.complete({}, 1, kv::kOk);
  EXPECT_EQ(wake(), Requests{"SET shipped"});
}

TEST_F(AfterClose, WriteWaitsForItsLogin_GoesFirst) {
  node.is_behind = true;
  later.settings.password = "secret";
  Connection unconfirmed(7, "client:7", later.settings, node.services, Instant());
  unconfirmed.receive({}, "AUTH secret\r\nSET a paid\r\n");
  EXPECT_EQ(submitted(), Requests{"dbsize dbsize"});
  unconfirmed.note_close({});
  node.is_behind = false;
  EXPECT_EQ(send("SET a shipped\r\n"), Requests());
  unconfirmed.complete({}, 2, kv::n(0));
  EXPECT_EQ(wake(), (Requests{"SET paid", "SET shipped"}));
}

TEST_F(AfterClose, WritesAreInTheInput_AllTheirSlotsWait) {
  begin(
      "MULTI\r\nSET queued 1\r\nPING\r\nGET x\r\nDISCARD\r\nGET x\r\nSET held 1\r\nMULTI\r\nSET "
      "ne");
  close({"xt 1\r\nGET read\r\n", "EXEC\r\n"});
  for (const auto& [key, waits] :
       {std::pair("held", true), {"next", true}, {"read", false}, {"queued", false}}) {
    Connection other(8, "client:8", later.settings, node.services, Instant());
    other.receive({}, std::string("SET ") + key + " 2\r\n");
    EXPECT_EQ(submitted().empty(), waits) << key;
  }
}

TEST_F(AfterClose, CommandFindsItsKeysItself_CountsForAllSlots) {
  begin("EVAL \"return 1\" 0\r\n");
  close();
  for (const char* const request : {"GET a\r\n", "KEYS *\r\n", "WATCH a\r\n", "BLPOP a 0\r\n"}) {
    Connection other(8, "client:8", later.settings, node.services, Instant());
    other.receive({}, request);
    EXPECT_EQ(submitted(), Requests()) << request;
  }
}

TEST_F(AfterClose, ReportsAndStaleReads_DoNotWait) {
  begin("FLUSHALL\r\n");
  close();
  EXPECT_EQ(later.send("PING\r\nREADONLY MAXSTALE 1000\r\n"), "+PONG\r\n+OK\r\n");
  EXPECT_NE(later.send("INFO keyspace\r\n"), "");
  EXPECT_EQ(send("GET a\r\n"), Requests{"GET a"});
}

TEST_F(AfterClose, NoWriteIsLeft_NobodyWaits) {
  begin("SET a 1\r\n");
  closed.complete({}, 1, kv::kOk);
  begin("GET a\r\nINFO\r\nGET a\r\n");
  close();
  EXPECT_FALSE(closed.has_abandoned_writes());
  EXPECT_TRUE(node.shared.abandoned_writes.empty());
}

TEST_F(AfterClose, WriteHasGotUnknown_ReadWaitsForTheNextEpoch) {
  begin("SET a 1\r\nSET b 1\r\n");
  closed.complete({}, 1, unknown());
  close();
  closed.complete({}, 2, unknown());
  EXPECT_FALSE(closed.has_abandoned_writes());
  EXPECT_EQ(send("GET a\r\n"), Requests());
  Connection other(8, "client:8", later.settings, node.services, Instant());
  other.receive({}, "GET b\r\n");
  EXPECT_EQ(wake(), Requests());
  node.shared.abandoned_writes.end_doubt();
  EXPECT_EQ(wake(), Requests{"GET a"});
}

TEST_F(AfterClose, WriteDoesNotEnd_TheWaitingPipelineIsRefusedOnce) {
  begin("SET a 1\r\n");
  close();
  send("GET a\r\nGET a\r\nGET b\r\n");
  EXPECT_EQ(wake(Instant() + later.settings.replica.request_timeout), Requests{"GET b"});
  const std::string replies = later.receive();
  EXPECT_TRUE(replies.starts_with("-CLUSTERDOWN") && replies.contains("\r\n-CLUSTERDOWN"))
      << replies;
}

TEST_F(AfterClose, WriteStandsBehindAPause_IsDroppedWhenAnotherClientNeedsItsSlot) {
  later.send("CLIENT PAUSE 100000 WRITE\r\n");
  begin("SET a 1\r\n");
  close();
  closed.end_turn({});
  EXPECT_TRUE(closed.has_abandoned_writes());
  EXPECT_EQ(send("GET a\r\n"), Requests());
  EXPECT_EQ(wake(), Requests());
  EXPECT_EQ(wake(), Requests{"GET a"});
  EXPECT_FALSE(closed.has_abandoned_writes());
}

TEST_F(AfterClose, WriteStandsBehindABlockedCommand_IsDropped) {
  begin("BLPOP a 0\r\nSET b 1\r\n");
  closed.complete({}, 1, kv::Reply::null_array());
  close();
  EXPECT_FALSE(closed.has_abandoned_writes());
  EXPECT_EQ(send("GET a\r\nGET b\r\n"), (Requests{"GET a", "GET b"}));
}

TEST(LocalCommandsInPipeline, EachRow_WaitsForEarlierRequestsOrSaysWhyNot) {
  for (const LocalCommand& row : local_commands()) {
    const bool is_report = row.spec.has(kv::flag::kAdmin) || row.spec.audit ||
                           row.spec.name == "info" || row.spec.name.starts_with("pubsub");
    if (is_report && row.spec.name != "raft|fetch" && row.spec.name != "client|no-evict") {
      EXPECT_TRUE(row.needs_earlier_replies()) << row.spec.name;
    }
  }
  Client client;
  EXPECT_EQ(client.send("SET a 1\r\nPING\r\nINFO keyspace\r\nGET b\r\n"), "");
  EXPECT_EQ(client.node.submitted.size(), 1U);
  client.node.fake_status.databases = {{.keys = 1}};
  EXPECT_TRUE(client.complete(kv::kOk).contains("keys=1"));
  EXPECT_EQ(client.node.submitted.size(), 1U);
}

TEST(LocalCommandsInPipeline, ChangeOfUsers_IsAnsweredBeforeTheNextCommandIsChecked) {
  Client client;
  client.node.fake_status.rules = kv::kRules;
  EXPECT_EQ(client.send("ACL SETUSER ann +get\r\nGET a\r\n"), "");
  ASSERT_EQ(client.node.submitted.size(), 1U);
  client.complete(kv::kOk);
  EXPECT_EQ(client.node.submitted.size(), 1U);
}

TEST(LocalCommandsInPipeline, ReportFollowsAWriteInATransaction_SeesItsResult) {
  Client client;
  client.send("MULTI\r\nSET a 1\r\nINFO keyspace\r\nEXEC\r\n");
  client.node.fake_status.databases = {{.keys = 1}};
  EXPECT_TRUE(client.complete(kv::Reply::array({kv::kOk, kv::kNull})).contains("keys=1"));
}

}  // namespace
}  // namespace holdfast::frontend
