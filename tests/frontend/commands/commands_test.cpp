// Tests the commands that a node answers without the replicated log.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "frontend/node.hpp"

namespace holdfast::frontend {
namespace {

using kv::Reply;
using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

Settings with_password() {
  Settings settings;
  settings.password = "secret";
  return settings;
}

TEST(Hello, Protocol3_RepliesWithAMapAndSwitchesToResp3) {
  Client client;
  EXPECT_EQ(client.call({"CONFIG", "GET", "databases"}), "*2\r\n$9\r\ndatabases\r\n$2\r\n16\r\n");
  EXPECT_THAT(
      client.call({"HELLO", "3"}),
      AllOf(StartsWith("%7\r\n$6\r\nserver\r\n$5\r\nredis\r\n"), HasSubstr("$5\r\nproto\r\n:3\r\n"),
            HasSubstr("$2\r\nid\r\n:5\r\n"), HasSubstr("$4\r\nrole\r\n$6\r\nmaster\r\n")));
  EXPECT_EQ(client.call({"CONFIG", "GET", "databases"}), "%1\r\n$9\r\ndatabases\r\n$2\r\n16\r\n");
  EXPECT_EQ(client.call({"CLIENT", "GETNAME"}), "_\r\n");
  client.send("GET none\r\n");
  EXPECT_EQ(client.complete(Reply::null()), "_\r\n");
}

TEST(Hello, ProtocolChangedWithPendingReplies_AppliesToLaterRequests) {
  Client client;
  client.send("GET none\r\nHELLO 3\r\nGET none\r\n");
  EXPECT_THAT(client.complete(Reply::null()), StartsWith("$-1\r\n%7\r\n"));
  EXPECT_EQ(client.complete(Reply::null()), "_\r\n");
}

TEST(Hello, OtherProtocolOrOption_IsRefused) {
  Client client;
  EXPECT_EQ(client.call({"HELLO", "4"}), "-NOPROTO unsupported protocol version\r\n");
  EXPECT_EQ(client.call({"HELLO", "x"}),
            "-ERR Protocol version is not an integer or out of range\r\n");
  EXPECT_THAT(client.call({"HELLO", "3", "NONSENSE"}), StartsWith("-ERR Syntax error in HELLO"));
  EXPECT_EQ(client.call({"CLIENT", "GETNAME"}), "$-1\r\n") << "still RESP2";
}

TEST(Reset, RestoresTheInitialState) {
  Client client;
  client.call({"HELLO", "3", "SETNAME", "n"});
  client.call({"CLUSTER", "SLOTS"});
  EXPECT_EQ(client.call({"RESET"}), "+RESET\r\n");
  EXPECT_EQ(client.call({"CLIENT", "GETNAME"}), "$-1\r\n");
  client.node.fake_status.leader = NodeId(2);
  EXPECT_EQ(client.call({"SET", "a", "1"}), "") << "it is not cluster-aware any more";
}

TEST(Password, NotAuthenticated_CommandsAreRefused) {
  Client client(with_password());
  for (const char* line : {"GET a", "SET a 1", "PING", "INFO", "CLUSTER SLOTS", "CLIENT LIST",
                           "SHUTDOWN", "CLIENT HELP", "RAFT TRANSFER"}) {
    EXPECT_THAT(client.send(std::string(line) + "\r\n"), StartsWith("-NOAUTH ")) << line;
  }
  EXPECT_THAT(client.send("HELLO 3\r\n"), StartsWith("-NOAUTH HELLO must be called"));
  EXPECT_TRUE(client.node.submitted.empty());
  EXPECT_FALSE(client.node.is_shut_down);
}

// Sends a command, and lets the time pass that a login must wait after wrong passwords.
std::string call_and_wait(Client& client, const std::vector<std::string>& command) {
  const std::string reply = client.call(command);
  client.connection->wake<LoginDelayGate>(Instant() + std::chrono::minutes(1));
  return reply + client.receive();
}

// Before the node refuses a password, it asks the leader for the newest users.
std::string try_password(Client& client, const std::vector<std::string>& command) {
  EXPECT_EQ(call_and_wait(client, command), "");
  return client.complete(kv::Reply::integer(0), Instant() + std::chrono::minutes(1));
}

TEST(Password, OnlyTheRightOne_Authenticates) {
  Client client(with_password());
  EXPECT_THAT(try_password(client, {"AUTH", "wrong"}), StartsWith("-WRONGPASS "));
  EXPECT_THAT(try_password(client, {"AUTH", "other", "secret"}), StartsWith("-WRONGPASS "));
  EXPECT_THAT(try_password(client, {"HELLO", "3", "AUTH", "default", "wrong"}),
              StartsWith("-WRONGPASS "));
  EXPECT_THAT(client.call({"PING"}), StartsWith("-NOAUTH "));
  EXPECT_EQ(call_and_wait(client, {"AUTH", "secret"}), "+OK\r\n");
  EXPECT_EQ(client.call({"PING"}), "+PONG\r\n");
  client.call({"RESET"});
  EXPECT_THAT(client.call({"PING"}), StartsWith("-NOAUTH "));
  EXPECT_THAT(call_and_wait(client, {"HELLO", "2", "AUTH", "default", "secret"}),
              StartsWith("*14\r\n"));
  EXPECT_EQ(client.call({"PING"}), "+PONG\r\n");
}

TEST(Password, NodeIsLoading_AnUnknownOneIsNotCalledWrongButCounts) {
  Client client(with_password());
  EXPECT_EQ(client.call({"AUTH", "newcomer", "secret"}), "");
  EXPECT_THAT(client.complete(kv::Reply::error(resp::ErrorCode::kLoading, {"not yet"})),
              StartsWith("-LOADING "));
  EXPECT_EQ(client.node.wrong_passwords.size(), 1U);
  EXPECT_THAT(client.call({"PING"}), StartsWith("-NOAUTH "));
  EXPECT_THAT(try_password(client, {"AUTH", "newcomer", "secret"}), StartsWith("-WRONGPASS "));
}

TEST(Password, ManyWrongOnes_AreReportedAndCloseTheConnection) {
  Client client(with_password());
  for (int i = 0; i < client.settings.wrong_passwords_max; ++i) {
    EXPECT_FALSE(client.connection->should_close());
    client.call({"RESET"});
    EXPECT_THAT(try_password(client, {"AUTH", "wrong"}), StartsWith("-WRONGPASS "));
  }
  EXPECT_TRUE(client.connection->should_close());
  EXPECT_EQ(std::ssize(client.node.wrong_passwords), client.settings.wrong_passwords_max);
}

TEST(Password, NotAuthenticated_LargeRequestsAreRefused) {
  Client many(with_password());
  EXPECT_EQ(many.send("*11\r\n"), "-ERR Protocol error: unauthenticated multibulk length\r\n");
  Client large(with_password());
  EXPECT_EQ(large.send("*2\r\n$4\r\nAUTH\r\n$16385\r\n"),
            "-ERR Protocol error: unauthenticated bulk length\r\n");
  EXPECT_TRUE(large.connection->should_close());
}

TEST(Password, NotConfigured_AuthIsAnError) {
  EXPECT_THAT(Client().call({"AUTH", "x"}),
              StartsWith("-ERR AUTH <password> called without any password configured"));
}

TEST(ClientReply, OffAndSkip_SuppressReplies) {
  Client client;
  EXPECT_EQ(client.send("CLIENT REPLY SKIP\r\nECHO a\r\nECHO b\r\n"), "$1\r\nb\r\n");
  EXPECT_EQ(client.send("CLIENT REPLY OFF\r\nECHO a\r\nNOSUCH\r\n"), "");
  EXPECT_EQ(client.send("CLIENT REPLY ON\r\nECHO b\r\n"), "+OK\r\n$1\r\nb\r\n");
  client.send("CLIENT REPLY SKIP\r\nSET a 1\r\nSET a 2\r\n");
  EXPECT_EQ(client.complete(Reply::ok()), "");
  EXPECT_EQ(client.complete(Reply::ok()), "+OK\r\n");
}

TEST(ClientCommands, AreAnsweredAsLibrariesExpect) {
  Client client;
  EXPECT_EQ(client.call({"CLIENT", "ID"}), ":5\r\n");
  EXPECT_EQ(client.call({"CLIENT", "SETNAME", "two words"}),
            "-ERR Client names cannot contain spaces, newlines or special characters.\r\n");
  EXPECT_EQ(client.call({"CLIENT", "SETINFO", "LIB-NAME", "lib"}), "+OK\r\n");
  EXPECT_THAT(client.call({"CLIENT", "INFO"}), HasSubstr(" lib-name=lib "));
  EXPECT_EQ(client.call({"CLIENT", "NO-EVICT", "ON"}), "+OK\r\n");
}

TEST(ClientMaintNotifications, On_MovingMessageIsSentBetweenReplies) {
  Client client;
  client.settings.announces_moves = true;
  const Address other{"two", 7002};
  EXPECT_FALSE(client.connection->messenger().announce_move(other, 2, 1)) << "it has not asked";
  EXPECT_THAT(client.call({"CLIENT", "MAINT_NOTIFICATIONS", "ON"}), StartsWith("-ERR "))
      << "RESP2 has no pushes";
  client.call({"HELLO", "3"});
  EXPECT_EQ(
      client.call({"CLIENT", "MAINT_NOTIFICATIONS", "ON", "moving-endpoint-type", "external-ip"}),
      "+OK\r\n");
  client.send("GET a\r\nGET b\r\n");
  client.connection->complete(Instant(), client.node.submitted[0].request, Reply::bulk("1"));
  EXPECT_TRUE(client.connection->messenger().announce_move(other, 2, 5));
  client.connection->complete(Instant(), client.node.submitted[1].request, Reply::bulk("2"));
  EXPECT_EQ(client.receive(),
            "$1\r\n1\r\n>4\r\n$6\r\nMOVING\r\n:5\r\n:2\r\n$8\r\ntwo:7002\r\n$1\r\n2\r\n");
  EXPECT_EQ(client.call({"CLIENT", "MAINT_NOTIFICATIONS", "OFF"}), "+OK\r\n");
  EXPECT_FALSE(client.connection->messenger().announce_move(other, 2, 6));
}

TEST(ClientMaintNotifications, OperatorHasNotAskedForMoves_NoAddressIsSent) {
  Client client;
  client.call({"HELLO", "3"});
  EXPECT_EQ(client.call({"CLIENT", "MAINT_NOTIFICATIONS", "ON"}), "+OK\r\n");
  EXPECT_FALSE(client.connection->messenger().announce_move({"two", 7002}, 2, 1));
}

TEST(ClientMaintNotifications, EndpointTypeNone_MessageHasNoAddress) {
  Client client;
  client.call({"HELLO", "3"});
  client.call({"CLIENT", "MAINT_NOTIFICATIONS", "ON", "MOVING-ENDPOINT-TYPE", "none"});
  EXPECT_TRUE(client.connection->messenger().announce_move({"two", 7002}, 2, 1));
  EXPECT_EQ(client.receive(), ">4\r\n$6\r\nMOVING\r\n:1\r\n:2\r\n_\r\n");
  client.call({"HELLO", "2"});
  EXPECT_FALSE(client.connection->messenger().announce_move({"two", 7002}, 2, 2))
      << "it speaks RESP2 now";
}

TEST(ClientMaintNotifications, InvalidOptions_AreRefused) {
  Client client;
  client.call({"HELLO", "3"});
  const std::vector<std::vector<std::string>> wrong{
      {"MAYBE"}, {"ON", "moving-endpoint-type"}, {"ON", "x", "none"}};
  for (std::vector<std::string> args : wrong) {
    args.insert(args.begin(), {"CLIENT", "MAINT_NOTIFICATIONS"});
    EXPECT_EQ(client.call(args), "-ERR syntax error\r\n") << testing::PrintToString(args);
  }
}

TEST(ClientKill, OwnConnection_ClosesAfterTheReply) {
  Client client;
  client.node.lose_peers();
  EXPECT_EQ(client.call({"CLIENT", "KILL", "ID", "5"}), ":0\r\n") << "SKIPME is the default";
  EXPECT_EQ(client.call({"CLIENT", "KILL", "ID", "7"}), ":1\r\n");
  EXPECT_EQ(client.node.kills, 1u);
  EXPECT_EQ(client.call({"CLIENT", "KILL", "SKIPME", "yes"}), ":1\r\n") << "all others";
  EXPECT_EQ(client.call({"CLIENT", "KILL", "TYPE", "pubsub"}), ":0\r\n");
  EXPECT_EQ(client.call({"CLIENT", "KILL", "client:9"}), "+OK\r\n");
  EXPECT_TRUE(client.connection->should_close());
}

TEST(ClientKill, MaxAge_ClosesOlderConnections) {
  Client client;
  const auto kill_at = [&](std::chrono::seconds time, const char* age) {
    client.connection->receive(Instant(time), Client::request({"CLIENT", "KILL", "MAXAGE", age}));
    return client.receive();
  };
  EXPECT_EQ(kill_at(std::chrono::seconds(9), "10"), ":0\r\n");
  EXPECT_EQ(kill_at(std::chrono::seconds(10), "10"), ":1\r\n");
  EXPECT_EQ(kill_at(std::chrono::seconds(10), "9223372036854775807"), ":0\r\n");
  EXPECT_EQ(kill_at(std::chrono::seconds(10), "0"), "-ERR maxage should be greater than 0\r\n");
  EXPECT_THAT(kill_at(std::chrono::seconds(10), "x"), HasSubstr("not an integer"));
}

TEST(Info, HasTheFieldsThatClientsNeed) {
  Client client;
  const std::string info = client.call({"INFO"});
  for (const char* line :
       {"redis_version:7.4", "redis_mode:cluster", "loading:0", "role:master", "cluster_enabled:1",
        "used_memory:1", "tcp_port:7001", "raft_term:4", "blocked_clients:0",
        "total_blocking_keys:0", "rdb_last_bgsave_status:ok"}) {
    EXPECT_THAT(info, HasSubstr("\n" + std::string(line))) << line;
  }
  EXPECT_THAT(client.call({"INFO", "replication"}),
              AllOf(HasSubstr("role:master"), Not(HasSubstr("redis_version"))));
}

TEST(Info, OnTheLeader_CountsConnectedReplicas) {
  Client client;
  client.node.states[NodeId(3)] = {};
  client.node.fake_status.match = {{NodeId(2), Index(8)}, {NodeId(3), Index(9)}};
  EXPECT_THAT(
      client.call({"INFO", "replication"}),
      AllOf(HasSubstr("connected_slaves:1\r\nslave0:ip=two,port=7002,state=online,offset=8,"),
            Not(HasSubstr("slave1:"))));
}

TEST(CommandCommand, IsMadeFromTheTables) {
  Client client;
  const auto count = std::stoi(client.call({"COMMAND", "COUNT"}).substr(1));
  EXPECT_GT(count, 30);
  EXPECT_THAT(client.call({"COMMAND"}), StartsWith("*" + std::to_string(count) + "\r\n"));
  EXPECT_THAT(client.call({"COMMAND", "LIST"}),
              AllOf(HasSubstr("\r\nget\r\n"), HasSubstr("\r\nclient|list\r\n")));
  EXPECT_THAT(client.call({"COMMAND", "INFO", "get", "none"}),
              AllOf(StartsWith("*2\r\n*10\r\n$3\r\nget\r\n:2\r\n"), testing::EndsWith("$-1\r\n")));
  EXPECT_EQ(client.call({"COMMAND", "GETKEYS", "MSET", "a", "1", "b", "2"}),
            "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
  EXPECT_EQ(client.call({"COMMAND", "GETKEYS", "ONCE", "1024", "1", "SET", "a", "1"}),
            "*1\r\n$1\r\na\r\n");
  EXPECT_THAT(client.call({"COMMAND", "DOCS", "get"}), HasSubstr("summary"));
  EXPECT_EQ(client.call({"COMMAND", "GETKEYS", "XREADGROUP", "GROUP", "streams", "streams",
                         "STREAMS", "a", "b", ">", ">"}),
            "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
  EXPECT_EQ(client.call({"COMMAND", "GETKEYSANDFLAGS", "COPY", "a", "b"}),
            "*2\r\n*2\r\n$1\r\na\r\n*2\r\n+RO\r\n+access\r\n"
            "*2\r\n$1\r\nb\r\n*2\r\n+OW\r\n+update\r\n");
  EXPECT_EQ(client.call({"COMMAND", "LIST", "FILTERBY", "PATTERN", "object|e*"}),
            "*1\r\n$15\r\nobject|encoding\r\n");
}

// The flags in the table are those of the call that does most.
TEST(CommandCommand, FlagsOfAKey_DependOnTheCall) {
  Client client;
  const auto flags = [&](std::vector<std::string> command) {
    command.insert(command.begin(), {"COMMAND", "GETKEYSANDFLAGS"});
    return client.call(command);
  };
  EXPECT_THAT(flags({"SET", "a", "get"}), HasSubstr("*2\r\n+OW\r\n+update\r\n"));
  EXPECT_THAT(flags({"SET", "a", "1", "GET"}), HasSubstr("+RW\r\n+access\r\n+update\r\n"));
  EXPECT_THAT(flags({"BITFIELD", "a", "GET", "u8", "0"}), HasSubstr("+RO\r\n+access\r\n"));
  EXPECT_THAT(flags({"BITFIELD", "a", "SET", "u8", "0", "1"}), HasSubstr("+RW\r\n"));
}

TEST(CommandCommand, StoredKeyOfSort_IsFound) {
  Client client;
  EXPECT_EQ(client.call({"COMMAND", "GETKEYSANDFLAGS", "SORT", "a", "BY", "w*", "STORE", "b"}),
            "*2\r\n*2\r\n$1\r\na\r\n*2\r\n+RO\r\n+access\r\n"
            "*2\r\n$1\r\nb\r\n*2\r\n+OW\r\n+update\r\n");
  EXPECT_EQ(client.call({"COMMAND", "GETKEYS", "SORT_RO", "a", "DESC"}), "*1\r\n$1\r\na\r\n");
}

// Catches a container that misses the subcommands in the table of data commands.
TEST(CommandCommand, SubcommandsOnData_BelongToTheirContainer) {
  Client client;
  EXPECT_THAT(client.call({"COMMAND", "INFO", "object"}), HasSubstr("$15\r\nobject|encoding\r\n"));
  EXPECT_THAT(client.call({"OBJECT", "HELP"}), HasSubstr("+ENCODING key\r\n"));
  EXPECT_EQ(client.call({"COMMAND", "GETKEYS", "OBJECT", "ENCODING", "k"}), "*1\r\n$1\r\nk\r\n");
  EXPECT_EQ(client.call({"OBJECT", "ENCODING"}),
            "-ERR wrong number of arguments for 'object|encoding' command\r\n");
  EXPECT_EQ(client.call({"OBJECT|ENCODING", "k"}).substr(0, 20), "-ERR unknown command");
}

TEST(LocalCommands, RowsOfAllFiles_HaveDifferentNames) {
  const Specs specs = all_specs();
  EXPECT_EQ(std::ranges::adjacent_find(specs, {}, &kv::Command::name), specs.end());
}

TEST(Help, EveryContainer_ListsItsSubcommands) {
  for (const LocalCommand& row : local_commands()) {
    if (row.kind != LocalCommand::Kind::kContainer) continue;
    Client client;
    EXPECT_THAT(client.call({std::string(row.spec.name), "HELP"}),
                AllOf(HasSubstr(" <subcommand> "), HasSubstr("\r\n+HELP\r\n")))
        << row.spec.name;
  }
  EXPECT_EQ(Client().call({"LATENCY", "HELP", "x"}),
            "-ERR wrong number of arguments for 'latency|help' command\r\n");
}

TEST(Module, BuiltInOnes_AreNamedWithTheirCommands) {
  Client client;
  for (const std::string& reply : {client.call({"MODULE", "LIST"}), client.call({"HELLO"}),
                                   client.call({"INFO", "modules"})}) {
    for (const char* word : {"ReJSON", "bf", "search", "80000"})
      EXPECT_THAT(reply, HasSubstr(word));
  }
  EXPECT_THAT(client.call({"COMMAND", "INFO", "json.get"}), HasSubstr("@json"));
  EXPECT_THAT(client.call({"COMMAND", "LIST", "FILTERBY", "MODULE", "bf"}), HasSubstr("bf.add"));
}

TEST(Config, OptionWithoutEffect_AcceptsAndShowsEveryValidValue) {
  Client client;
  EXPECT_EQ(client.call({"CONFIG", "SET", "HZ", "100", "save", "900 1", "appendonly", "no",
                         "repl-backlog-size", "1mb", "hash-max-ziplist-value", "7"}),
            "+OK\r\n");
  EXPECT_EQ(client.call({"CONFIG", "GET", "hz"}), "*2\r\n$2\r\nhz\r\n$3\r\n100\r\n");
  EXPECT_THAT(client.call({"CONFIG", "GET", "save"}), HasSubstr("\r\n900 1\r\n"));
  EXPECT_THAT(client.call({"CONFIG", "GET", "repl-backlog-size"}), HasSubstr("\r\n1048576\r\n"));
  EXPECT_EQ(client.call({"CONFIG", "GET", "hash-max-*-value"}),
            "*4\r\n$23\r\nhash-max-listpack-value\r\n$1\r\n7\r\n"
            "$22\r\nhash-max-ziplist-value\r\n$1\r\n7\r\n");
  for (const char* invalid : {"hz x", "appendonly 7", "'' 1"}) {
    EXPECT_THAT(client.send(std::string("CONFIG SET ") + invalid + "\r\n"), StartsWith("-ERR "));
  }
  EXPECT_THAT(client.call({"CONFIG", "GET", "hz"}), HasSubstr("\r\n100\r\n"));
}

// The operator would count on the other value.
TEST(Config, FixedOption_AcceptsOnlyItsCurrentValue) {
  Client client;
  EXPECT_EQ(client.call({"CONFIG", "GET", "append*"}),
            "*4\r\n$11\r\nappendfsync\r\n$6\r\nalways\r\n$10\r\nappendonly\r\n$3\r\nyes\r\n");
  EXPECT_THAT(client.call({"CONFIG", "SET", "min-replicas-to-write", "2"}),
              StartsWith("-ERR CONFIG SET failed"));
  EXPECT_THAT(client.call({"CONFIG", "SET", "nonsense", "1"}), StartsWith("-ERR Unknown option"));
}

TEST(Debug, UnlessEnabled_IsRefused) {
  EXPECT_EQ(Client().call({"DEBUG", "SLEEP", "1"}),
            "-ERR DEBUG command not allowed on this server\r\n");
}

TEST(ShutdownCommand, ClosesWithoutAReply) {
  Client client;
  EXPECT_EQ(client.call({"SHUTDOWN", "WHENEVER"}), "-ERR syntax error\r\n");
  EXPECT_FALSE(client.node.is_shut_down);
  EXPECT_EQ(client.call({"SHUTDOWN", "NOSAVE"}), "");
  EXPECT_TRUE(client.node.is_shut_down);
  EXPECT_TRUE(client.connection->should_close());
}

TEST(Time, IsInSecondsAndMicroseconds) {
  EXPECT_EQ(Client().call({"TIME"}), "*2\r\n$10\r\n1700000000\r\n$2\r\n42\r\n");
}

TEST(Raft, TransferAndCut_AcceptOnlyMembers) {
  Client client;
  EXPECT_EQ(client.call({"RAFT", "TRANSFER", "3"}), "+OK\r\n");
  EXPECT_EQ(client.node.transferred_to, NodeId(3));
  EXPECT_EQ(client.call({"RAFT", "TRANSFER", "9"}), "-ERR no such node: 9\r\n");
  EXPECT_EQ(client.call({"RAFT", "TRANSFER", "1"}), "-ERR node 1 leads already\r\n");
  client.node.fake_status.membership.members[2].votes = false;
  EXPECT_EQ(client.call({"RAFT", "TRANSFER", "3"}),
            "-ERR node 3 is a learner, which can't lead\r\n");
  EXPECT_EQ(client.call({"RAFT", "CUT", "2", "3"}), "+OK\r\n");
  EXPECT_EQ(client.node.cut, (std::vector<NodeId>{NodeId(2), NodeId(3)}));
  EXPECT_EQ(client.call({"RAFT", "CUT", "2", "x"}), "-ERR no such node: x\r\n");
  EXPECT_EQ(client.call({"RAFT", "HEAL"}), "+OK\r\n");
  EXPECT_TRUE(client.node.cut.empty());
}

TEST(Raft, Status_NamesEveryField) {
  const std::string status = Client().call({"RAFT", "STATUS"});
  EXPECT_THAT(status, HasSubstr("$4\r\nrole\r\n$6\r\nleader\r\n"));
  EXPECT_THAT(status, HasSubstr("$14\r\nleader_address\r\n$8\r\none:7001\r\n"));
  EXPECT_THAT(status, Not(HasSubstr("digest")));
  EXPECT_THAT(status, HasSubstr("$7\r\ncluster\r\n$16\r\n0000000000000000\r\n"));
  EXPECT_THAT(status, HasSubstr("$10\r\nmembership\r\n$8\r\n1=,2=,3=\r\n"));
  EXPECT_THAT(status, HasSubstr("$18\r\nmembership_settled\r\n:1\r\n"));
}

// Catches a digest that is computed for every RAFT STATUS. Monitoring would then pause the node.
TEST(Raft, Digest_IsComputedOnlyOnRequest) {
  Client client;
  EXPECT_THAT(client.call({"RAFT", "STATUS", "digest"}),
              HasSubstr("$6\r\ndigest\r\n$16\r\n0000000000000abc\r\n"));
  EXPECT_EQ(client.node.digests_asked, 1);
  client.call({"RAFT", "STATUS"});
  EXPECT_EQ(client.node.digests_asked, 1);
  EXPECT_EQ(client.call({"RAFT", "STATUS", "x"}), "-ERR syntax error\r\n");
}

TEST(LongWrites, OfOneClient_EnterTheLogOneByOne) {
  Client client;
  client.node.add_huge_set();
  client.send("SUNIONSTORE k small\r\nSUNIONSTORE k huge\r\nSUNIONSTORE k huge\r\n");
  ASSERT_EQ(client.node.submitted.size(), 2u);
  client.complete(kv::Reply::array({}));
  client.complete(kv::Reply::array({}));
  EXPECT_EQ(client.node.submitted.size(), 1u);
}

TEST(Saving, EachCommandOfRedis_MakesASnapshot) {
  Client client;
  EXPECT_EQ(client.call({"BGSAVE", "NOW"}), "-ERR syntax error\r\n");
  EXPECT_EQ(client.call({"BGSAVE"}), "+Background saving started\r\n");
  EXPECT_THAT(client.call({"BGREWRITEAOF"}), HasSubstr("started"));
  EXPECT_EQ(client.call({"LASTSAVE"}), ":1700000000\r\n");
  EXPECT_EQ(client.call({"SAVE"}), "") << "it is answered when the snapshot is on disk";
  EXPECT_EQ(client.node.snapshots.size(), 3u);
}

}  // namespace
}  // namespace holdfast::frontend
