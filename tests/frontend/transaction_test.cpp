// Tests MULTI, EXEC and WATCH: which commands reach the replica, and what the client receives.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "frontend/node.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::frontend {
namespace {

using kv::Reply;
using testing::ElementsAre;
using testing::HasSubstr;

const std::string kExec(kv::kExec);

TEST(Multi, Exec_SubmitsAllAsOneCommand) {
  Client client;
  EXPECT_EQ(client.send("MULTI\r\nSET a 1\r\nGET a\r\n"), "+OK\r\n+QUEUED\r\n+QUEUED\r\n");
  EXPECT_FALSE(client.node.has_requests());
  EXPECT_EQ(client.send("EXEC\r\n"), "");
  ASSERT_EQ(client.node.submitted.size(), 1u);
  EXPECT_TRUE(client.node.submitted[0].is_write);
  EXPECT_THAT(client.node.submitted[0].args,
              ElementsAre(kExec, "0", "3", "SET", "a", "1", "2", "GET", "a"));
  EXPECT_EQ(client.complete(Reply::array({Reply::ok(), Reply::bulk("1")})),
            "*2\r\n+OK\r\n$1\r\n1\r\n");
  EXPECT_EQ(client.send("EXEC\r\n"), "-ERR EXEC without MULTI\r\n");
}

TEST(Multi, LocalCommand_RunsAtExecAndKeepsItsPosition) {
  Client client;
  client.send("MULTI\r\n");
  EXPECT_EQ(client.send("PING\r\nCLIENT SETNAME n\r\n"), "+QUEUED\r\n+QUEUED\r\n");
  EXPECT_THAT(client.describe(Instant()), HasSubstr(" name= "));
  client.send("INCR n\r\nEXEC\r\n");
  EXPECT_THAT(client.describe(Instant()), HasSubstr(" name=n "));
  std::vector<std::string_view> args(client.node.submitted[0].args.begin(),
                                     client.node.submitted[0].args.end());
  const auto transaction = kv::parse_transaction(args);
  ASSERT_TRUE(transaction);
  ASSERT_EQ(transaction->commands.size(), 3u);
  EXPECT_EQ(transaction->commands[0][0], kv::kLocalReply);
  EXPECT_THAT(std::string(transaction->commands[0][1]), HasSubstr("PONG"));
  EXPECT_EQ(transaction->commands[2][0], "INCR");
}

// CONFIG SET notify-keyspace-events would have to go through the log by itself.
TEST(Multi, ConfigSet_ChangesSettingsOfThisNodeAtExec) {
  Client client;
  client.send("MULTI\r\nCONFIG SET maxmemory 5\r\nCONFIG SET maxmemory x\r\n");
  EXPECT_EQ(client.send("CONFIG SET notify-keyspace-events K\r\n"), "+QUEUED\r\n");
  EXPECT_EQ(client.settings.maxmemory, 0u);
  client.send("EXEC\r\n");
  EXPECT_EQ(client.settings.maxmemory, 5u);
  ASSERT_EQ(client.node.submitted.size(), 1u);
  const auto& words = client.node.submitted.front().args;
  EXPECT_EQ(std::ranges::count_if(
                words, [](const auto& word) { return word.contains("ERR CONFIG SET failed"); }),
            2);
}

TEST(Multi, RefusedCommand_MakesExecFail) {
  for (const char* bad :
       {"NOSUCH\r\n", "GET\r\n", "CLIENT NOSUCH\r\n", "ONCE 1 1 PING\r\n", "RAFT REMOVE 2\r\n",
        "ONCE 1 1 |exec 0\r\n", "ONCE 1 1 SET a 1\r\n", "SESSION CLOSE 1\r\n"}) {
    Client client;
    client.send("MULTI\r\n");
    EXPECT_THAT(client.send(bad), testing::StartsWith("-ERR ")) << bad;
    EXPECT_EQ(client.send("SET a 1\r\n"), "+QUEUED\r\n");
    EXPECT_THAT(client.send("EXEC\r\n"), testing::StartsWith("-EXECABORT ")) << bad;
    EXPECT_FALSE(client.node.has_requests()) << bad;
    EXPECT_EQ(client.send("MULTI\r\nEXEC\r\n"), "+OK\r\n");
    EXPECT_TRUE(client.node.has_requests()) << "later transactions are not affected";
  }
}

TEST(Multi, Select_AppliesToTheCommandsAfterItAndAfterExec) {
  Client client;
  client.send("MULTI\r\nINCR a\r\nSELECT 1\r\nINCR a\r\nEXEC\r\nINCR a\r\n");
  ASSERT_EQ(client.node.submitted.size(), 1u) << "it is not known yet whether EXEC selects";
  const auto& words = client.node.submitted.back().args;
  const std::vector<std::string_view> args(words.begin(), words.end());
  const auto transaction = kv::parse_transaction(args);
  ASSERT_TRUE(transaction);
  ASSERT_EQ(transaction->commands.size(), 3u);
  EXPECT_THAT(transaction->commands[0], ElementsAre("INCR", "a"));
  EXPECT_THAT(transaction->commands[2], ElementsAre("|db", "1", "INCR", "a"));
  client.complete(Reply::array({Reply::integer(1), Reply::ok(), Reply::integer(1)}));
  ASSERT_EQ(client.node.submitted.size(), 1u);
  EXPECT_THAT(client.node.submitted.back().args, ElementsAre("|db", "1", "INCR", "a"));
}

TEST(Multi, SelectInATransactionThatIsNotExecuted_SelectsNothing) {
  Client client;
  client.send("MULTI\r\nSELECT 1\r\nEXEC\r\nINCR a\r\n");
  client.complete(Reply::null_array());
  ASSERT_EQ(client.node.submitted.size(), 1u);
  EXPECT_THAT(client.node.submitted.back().args, ElementsAre("INCR", "a"));
}

TEST(Watch, KeysOfSeveralDatabases_AreWatchedThere) {
  Client client;
  client.send("WATCH a\r\nSELECT 2\r\nWATCH a\r\nSELECT 0\r\n");
  EXPECT_THAT(client.node.submitted[1].args, ElementsAre("|db", "2", "|versions", "a"));
  client.complete(Reply::array({Reply::integer(7)}));
  client.complete(Reply::array({Reply::integer(9)}));
  client.send("MULTI\r\nEXEC\r\n");
  EXPECT_THAT(client.node.submitted.back().args, ElementsAre(kExec, "2", "a", "7", "a", "9@2"));
}

TEST(Multi, Wait_CoversWritesBeforeTheTransaction) {
  Client client;
  client.send("SET a 1\r\nMULTI\r\n");
  EXPECT_EQ(client.send("WAIT 1 0\r\nUNWATCH\r\n"), "");
  client.send("EXEC\r\n");
  ASSERT_EQ(client.node.submitted.size(), 1u);
  EXPECT_EQ(client.node.submitted.back().args[0], "SET") << "EXEC is held";
  EXPECT_EQ(client.complete(Reply::ok()), "+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n");
  const auto& words = client.node.submitted.back().args;
  const std::vector<std::string_view> args(words.begin(), words.end());
  const auto transaction = kv::parse_transaction(args);
  ASSERT_TRUE(transaction) << words[0];
  ASSERT_EQ(transaction->commands.size(), 2u);
  Reader encoded(transaction->commands[0][1]);
  EXPECT_EQ(kv::decode_reply(encoded), Reply::integer(1)) << "a majority of three has it";
}

TEST(Multi, TooLargeArgument_FailsOnlyTheOpenTransaction) {
  Settings settings;
  settings.value_bytes_max = 100;
  Client client(settings);
  const std::string large = Client::request({"SET", "a", std::string(100'000, 'v')});
  EXPECT_THAT(client.send(large), HasSubstr("longer than the limit"));
  client.send("MULTI\r\nEXEC\r\n");
  EXPECT_EQ(client.complete(Reply::array({})), "*0\r\n");
  client.send("MULTI\r\n" + large);
  EXPECT_THAT(client.send("EXEC\r\n"), testing::StartsWith("-EXECABORT "));
}

TEST(Multi, AboveTheSizeLimit_IsRefused) {
  Settings settings;
  settings.transaction_bytes_max = 1000;
  Client client(settings);
  client.send("MULTI\r\n");
  std::string reply;
  for (int i = 0; i < 20; ++i) reply = client.send("SET key " + std::string(50, 'v') + "\r\n");
  EXPECT_THAT(reply, HasSubstr("longer than the limit"));
  EXPECT_THAT(client.send("EXEC\r\n"), testing::StartsWith("-EXECABORT "));
}

TEST(Multi, MisplacedCommands_AreErrorsWithoutEffect) {
  Client client;
  EXPECT_EQ(client.send("DISCARD\r\n"), "-ERR DISCARD without MULTI\r\n");
  client.send("MULTI\r\n");
  EXPECT_EQ(client.send("MULTI\r\n"), "-ERR MULTI calls can not be nested\r\n");
  EXPECT_EQ(client.send("WATCH a\r\n"), "-ERR WATCH inside MULTI is not allowed\r\n");
  client.send("SET a 1\r\nEXEC\r\n");
  EXPECT_EQ(client.node.submitted.size(), 1u);
}

TEST(Multi, Discard_RemovesCommandsAndWatches) {
  Client client;
  client.send("WATCH a\r\n");
  client.complete(Reply::array({Reply::integer(8)}));
  EXPECT_EQ(client.send("MULTI\r\nSET a 1\r\nDISCARD\r\n"), "+OK\r\n+QUEUED\r\n+OK\r\n");
  client.send("MULTI\r\nEXEC\r\n");
  EXPECT_THAT(client.node.submitted[0].args, ElementsAre(kExec, "0"));
}

TEST(Multi, Reset_DiscardsTheTransaction) {
  Client client;
  EXPECT_EQ(client.send("MULTI\r\nSET a 1\r\nRESET\r\n"), "+OK\r\n+QUEUED\r\n+RESET\r\n");
  EXPECT_EQ(client.send("EXEC\r\n"), "-ERR EXEC without MULTI\r\n");
}

TEST(Multi, ExecInOnce_IsSubmittedInTheSession) {
  Client client;
  client.send("MULTI\r\nSET a 1\r\nONCE 5 6 ACK 2 EXEC\r\n");
  ASSERT_EQ(client.node.submitted.size(), 1u);
  EXPECT_THAT(client.node.submitted[0].args,
              ElementsAre("ONCE", "5", "6", "ACK", "2", kExec, "0", "3", "SET", "a", "1"));
  client.complete(Reply::array({Reply::ok()}));
  EXPECT_EQ(client.send("ONCE 5 7 EXEC\r\n"), "-ERR EXEC without MULTI\r\n");
}

TEST(Multi, ExecBehindReads_WaitsForTheirReplies) {
  Client client;
  client.send("GET a\r\nMULTI\r\nSET a 1\r\nEXEC\r\n");
  EXPECT_EQ(client.node.submitted.size(), 1u);
  client.complete(Reply::bulk("0"));
  EXPECT_EQ(client.node.submitted.size(), 1u);
  EXPECT_EQ(client.node.submitted[0].args[0], kExec);
}

TEST(Watch, ReadsVersionsAndExecSubmitsThem) {
  Client client;
  EXPECT_EQ(client.send("WATCH a b\r\n"), "");
  ASSERT_EQ(client.node.submitted.size(), 1u);
  EXPECT_FALSE(client.node.submitted[0].is_write);
  EXPECT_THAT(client.node.submitted[0].args, ElementsAre(std::string(kv::kVersions), "a", "b"));
  EXPECT_EQ(client.complete(Reply::array({Reply::integer(8), Reply::integer(3)})), "+OK\r\n");
  client.send("MULTI\r\nSET a 1\r\nEXEC\r\n");
  EXPECT_THAT(client.node.submitted[0].args,
              ElementsAre(kExec, "2", "a", "8", "b", "3", "3", "SET", "a", "1"));
  EXPECT_EQ(client.complete(Reply::null_array()), "*-1\r\n");
  client.send("MULTI\r\nEXEC\r\n");
  EXPECT_THAT(client.node.submitted[0].args, ElementsAre(kExec, "0")) << "EXEC ends the watches";
}

TEST(Watch, NullArray_IsNullInResp3) {
  Client client;
  client.send("HELLO 3\r\n");
  client.send("MULTI\r\nEXEC\r\n");
  EXPECT_EQ(client.complete(Reply::null_array()), "_\r\n");
}

TEST(Watch, InOnePipelineWithExec_IsAnsweredFirst) {
  Client client;
  client.send("WATCH a\r\nMULTI\r\nSET a 1\r\nEXEC\r\n");
  EXPECT_EQ(client.node.submitted.size(), 1u);
  client.complete(Reply::array({Reply::integer(8)}));
  ASSERT_EQ(client.node.submitted.size(), 1u);
  EXPECT_THAT(client.node.submitted[0].args,
              ElementsAre(kExec, "1", "a", "8", "3", "SET", "a", "1"));
}

TEST(Watch, Unwatch_WaitsForTheWatchAndEndsIt) {
  Client client;
  client.send("WATCH a\r\nUNWATCH\r\nMULTI\r\nEXEC\r\n");
  EXPECT_EQ(client.complete(Reply::array({Reply::integer(8)})), "+OK\r\n+OK\r\n+OK\r\n");
  EXPECT_THAT(client.node.submitted[0].args, ElementsAre(kExec, "0"));
}

TEST(Watch, Failed_ReturnsTheError) {
  Client client;
  client.send("WATCH a\r\n");
  EXPECT_EQ(client.complete(Reply::error("CLUSTERDOWN no leader")), "-CLUSTERDOWN no leader\r\n");
}

TEST(Watch, Failed_MakesExecInTheSamePipelineFail) {
  Client client;
  client.send("WATCH a\r\nMULTI\r\nSET a 1\r\nEXEC\r\n");
  EXPECT_THAT(client.complete(Reply::error("CLUSTERDOWN no leader")), HasSubstr("-EXECABORT "));
  EXPECT_FALSE(client.node.has_requests());
  EXPECT_EQ(client.send("MULTI\r\nEXEC\r\n"), "+OK\r\n") << "later transactions are not affected";
}

TEST(Watch, AboveTheSizeLimit_IsRefused) {
  Settings settings;
  settings.transaction_bytes_max = 1000;
  Client client(settings);
  std::string reply;
  for (int i = 0; i < 30; ++i) {
    reply = client.send("WATCH key" + std::to_string(i) + "\r\n");
    if (client.node.has_requests()) client.complete(Reply::array({Reply::integer(8)}));
  }
  EXPECT_THAT(reply, HasSubstr("longer than the limit"));
  client.send("UNWATCH\r\nWATCH a\r\n");
  EXPECT_TRUE(client.node.has_requests());
}

TEST(Multi, LocalRepliesAboveTheSizeLimit_AreRefused) {
  Settings settings;
  settings.transaction_bytes_max = 20'000;
  Client client(settings);
  client.send("MULTI\r\n");
  for (int i = 0; i < 50; ++i) client.send("COMMAND DOCS\r\n");
  EXPECT_THAT(client.send("EXEC\r\n"), HasSubstr("longer than the limit"));
  EXPECT_FALSE(client.node.has_requests());
}

// The read must not return older data than the version that WATCH recorded.
TEST(Watch, StaleReadBehindIt_IsLinearizable) {
  Client client;
  client.send("READONLY MAXSTALE 1000\r\n");
  client.send("WATCH a\r\n");
  client.node.max_stale = Duration();
  client.send("GET a\r\n");
  EXPECT_EQ(client.node.max_stale, Duration());
  client.complete(Reply::array({Reply::integer(8)}));
  client.complete(Reply::bulk("v"));
  client.send("GET a\r\n");
  EXPECT_EQ(client.node.max_stale, std::chrono::seconds(1));
}

}  // namespace
}  // namespace holdfast::frontend
