// Tests the behavior common to all commands: the order of replies, limits, and closing.
#include "frontend/connection.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>

#include "frontend/node.hpp"

namespace holdfast::frontend {
namespace {

using kv::Reply;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;

std::string times(int count, const std::string& text) {
  std::string all;
  for (int i = 0; i < count; ++i) all += text;
  return all;
}

TEST(Connection, RepliesOutOfOrder_AreSentInRequestOrder) {
  Client client;
  EXPECT_EQ(client.send("SET a 1\r\nSET b 2\r\nSET c 3\r\n"), "");
  ASSERT_EQ(client.node.submitted.size(), 3u);
  const auto requests = client.node.submitted;
  client.connection->complete(Instant(), requests[2].request, Reply::integer(3));
  client.connection->complete(Instant(), requests[1].request, Reply::integer(2));
  EXPECT_EQ(client.receive(), "");
  client.connection->complete(Instant(), requests[0].request, Reply::integer(1));
  EXPECT_EQ(client.receive(), ":1\r\n:2\r\n:3\r\n");
}

TEST(Connection, LocalCommandBehindAWrite_IsAnsweredAfterIt) {
  Client client;
  EXPECT_EQ(client.send("SET a 1\r\nPING\r\n"), "");
  EXPECT_EQ(client.complete(Reply::ok()), "+OK\r\n+PONG\r\n");
}

TEST(Connection, ReadBehindAWrite_GoesThroughTheLogAfterIt) {
  Client client;
  client.send("SET a 1\r\nGET a\r\n");
  ASSERT_EQ(client.node.submitted.size(), 2u);
  EXPECT_TRUE(client.node.submitted[1].is_write);
  client.complete(Reply::ok());
  client.complete(Reply::bulk("1"));
  client.send("GET a\r\n");
  EXPECT_FALSE(client.node.submitted.front().is_write) << "nothing is under way any more";
}

TEST(Connection, WriteBehindReads_WaitsForTheirReplies) {
  Client client;
  client.send("GET a\r\nGET a\r\nSET a 1\r\n");
  ASSERT_EQ(client.node.submitted.size(), 2u);
  EXPECT_FALSE(client.connection->wants_read());
  EXPECT_EQ(client.complete(Reply::bulk("0")), "$1\r\n0\r\n");
  EXPECT_EQ(client.node.submitted.size(), 1u);
  EXPECT_EQ(client.complete(Reply::bulk("0")), "$1\r\n0\r\n");
  ASSERT_EQ(client.node.submitted.size(), 1u);
  EXPECT_EQ(client.node.submitted.front().args, (std::vector<std::string>{"SET", "a", "1"}));
  EXPECT_TRUE(client.connection->wants_read());
}

TEST(Connection, Wait_RunsAfterAllEarlierReplies) {
  Client client;
  EXPECT_EQ(client.send("SET a 1\r\nWAIT 1 0\r\nPING\r\n"), "");
  EXPECT_EQ(client.complete(Reply::ok()), "+OK\r\n:1\r\n+PONG\r\n");
}

TEST(Connection, InputSplitAnywhere_GivesTheSameReplies) {
  const std::string bytes = Client::request({"HELLO", "3"}) + "PING\r\n" +
                            Client::request({"ECHO", "a\r\nb"}) + Client::request({"NOSUCH", "x"}) +
                            Client::request({"CLIENT", "SETNAME", "n"}) + Client::request({"GET"}) +
                            Client::request({"CLIENT", "GETNAME"});
  const std::string whole = Client().send(bytes);
  for (std::size_t cut = 0; cut <= bytes.size(); ++cut) {
    Client client;
    std::string replies = client.send(bytes.substr(0, cut));
    replies += client.send(bytes.substr(cut));
    ASSERT_EQ(replies, whole) << cut;
  }
}

TEST(Connection, TooManyPendingRequests_PauseReadingUntilSomeAreAnswered) {
  Settings settings;
  settings.pending_requests_max = 4;
  Client client(settings);
  client.send(times(10, "SET a 1\r\n"));
  EXPECT_EQ(client.node.submitted.size(), 4u);
  EXPECT_FALSE(client.connection->wants_read());
  for (int i = 0; i < 10; ++i) {
    ASSERT_FALSE(client.node.submitted.empty()) << i;
    EXPECT_EQ(client.complete(Reply::ok()), "+OK\r\n");
  }
  EXPECT_TRUE(client.connection->wants_read());
}

TEST(Connection, TooManyPendingBytes_PauseReadingButAllowOneRequest) {
  Settings settings;
  settings.pending_bytes_max = 1000;
  Client client(settings);
  const std::string large = Client::request({"SET", "a", std::string(5000, 'v')});
  client.send(large + large);
  EXPECT_EQ(client.node.submitted.size(), 1u);
  EXPECT_EQ(client.complete(Reply::ok()), "+OK\r\n");
  EXPECT_EQ(client.node.submitted.size(), 1u);
}

// Small requests may have large replies, so the size of recent replies counts towards the limit.
TEST(Connection, LargeRecentReplies_LimitPendingRequests) {
  Settings settings;
  settings.pending_bytes_max = 100'000;
  Client client(settings);
  client.send("GET a\r\n");
  client.complete(Reply::bulk(std::string(30'000, 'v')));
  client.send(times(100, "GET a\r\n"));
  EXPECT_LE(client.node.submitted.size(), 4u);
}

TEST(Connection, LargeValue_IsSentFromWhereItIs) {
  Client client;
  client.send("GET k\r\nPING\r\n");
  const kv::Value::Shared stored = std::make_shared<kv::LongString>(std::string(100'000, 'v'));
  client.connection->complete(Instant(), {.key = {5, client.node.submitted[0].request},
                                          .reply = {Reply::Bulk{kv::Value(stored)}}});
  EXPECT_GT(client.connection->memory().total, stored->size());
  SplicedText output = client.connection->take_output();
  EXPECT_EQ(static_cast<const void*>(output.parts_from(0).at(1).data()), stored->data());
  EXPECT_EQ(stored.use_count(), 2) << "so the store does not change it in place";
  EXPECT_TRUE(std::move(output).joined() ==
              "$100000\r\n" + std::string(stored->view()) + "\r\n+PONG\r\n");
}

TEST(Connection, UnsentReplies_PauseReading) {
  Settings settings;
  settings.output_bytes_pause = 1000;
  Client client(settings);
  const std::string echo = Client::request({"ECHO", std::string(600, 'e')});
  client.connection->receive(Instant(), times(10, echo));
  EXPECT_FALSE(client.connection->wants_read());
  EXPECT_LT(client.connection->take_output().size(), 3000u);
  client.connection->resume(Instant());
  EXPECT_EQ(client.receive(), times(8, "$600\r\n" + std::string(600, 'e') + "\r\n"));
  EXPECT_TRUE(client.connection->wants_read());
}

TEST(Connection, RepliesAboveTheMaximum_CloseIt) {
  Settings settings;
  settings.output_bytes_pause = 100;
  Client client(settings);
  client.settings.output_limits.normal.bytes_max = 10'000;
  client.connection->receive(Instant(), times(3, "GET a\r\n"));
  for (int i = 0; i < 3; ++i) {
    const auto request = client.node.submitted[static_cast<std::size_t>(i)].request;
    client.connection->complete(Instant(), request, Reply::bulk(std::string(6000, 'v')));
  }
  EXPECT_TRUE(client.connection->overflowed());
  EXPECT_TRUE(client.connection->should_close());
}

TEST(Connection, ArgumentOverTheLimit_IsRefusedAndTheNextCommandServed) {
  Settings settings;
  settings.value_bytes_max = 100;
  settings.command_bytes_max = 1000;
  settings.key_bytes_max = 10;
  Client client(settings);
  EXPECT_EQ(client.call({"SET", "a", std::string(101, 'v')}),
            "-ERR value is longer than the limit of 100 bytes\r\n");
  EXPECT_EQ(client.call(std::vector<std::string>(30, std::string(90, 'v'))),
            "-ERR command is longer than the limit of 1000 bytes\r\n");
  EXPECT_EQ(client.call({"SET", std::string(11, 'k'), "v"}),
            "-ERR key is longer than the limit of 10 bytes\r\n");
  EXPECT_EQ(client.call({"MSET", "a", "1", std::string(11, 'k'), "v"}),
            "-ERR key is longer than the limit of 10 bytes\r\n");
  EXPECT_TRUE(client.node.submitted.empty());
  EXPECT_EQ(client.call({"PING"}), "+PONG\r\n");
}

TEST(Connection, ProtocolError_IsSentAfterEarlierRepliesAndClosesIt) {
  Client client;
  EXPECT_EQ(client.send("SET a 1\r\n*1\r\n$-5\r\nPING\r\n"), "");
  EXPECT_FALSE(client.connection->wants_read());
  EXPECT_FALSE(client.connection->should_close());
  EXPECT_EQ(client.complete(Reply::ok()), "+OK\r\n-ERR Protocol error: invalid bulk length\r\n");
  EXPECT_TRUE(client.connection->should_close());
}

TEST(Connection, EndOfInput_PendingRequestsAreStillAnswered) {
  Client client;
  client.send("SET a 1\r\n");
  client.connection->end_of_input();
  EXPECT_FALSE(client.connection->wants_read());
  EXPECT_FALSE(client.connection->should_close());
  EXPECT_EQ(client.complete(Reply::ok()), "+OK\r\n");
  EXPECT_TRUE(client.connection->should_close());
}

TEST(Connection, Quit_ClosesWithoutRunningLaterCommands) {
  Client client;
  EXPECT_EQ(client.send("PING\r\nQUIT\r\nSET a 1\r\n"), "+PONG\r\n+OK\r\n");
  EXPECT_TRUE(client.connection->should_close());
  EXPECT_TRUE(client.node.submitted.empty());
}

TEST(Connection, HttpRequest_IsClosedWithoutAReply) {
  for (const char* line : {"POST / HTTP/1.1\r\n", "Host: localhost\r\n"}) {
    Client client;
    EXPECT_EQ(client.send(std::string(line) + "SET a 1\r\n"), "");
    EXPECT_TRUE(client.connection->should_close());
    EXPECT_TRUE(client.node.submitted.empty());
  }
}

TEST(Connection, InlineCommands_AreServed) {
  Client client;
  EXPECT_EQ(client.send("ping\r\n\r\nEcho \"a\\x00b\"\r\n"),
            "+PONG\r\n$3\r\n" + std::string("a\0b", 3) + "\r\n");
  client.send("set k 'a b'\n");
  EXPECT_EQ(client.node.submitted.front().args, (std::vector<std::string>{"set", "k", "a b"}));
}

TEST(Connection, MalformedCommands_GetTheErrorsOfRedis) {
  Client client;
  EXPECT_EQ(client.call({"GET"}), "-ERR wrong number of arguments for 'get' command\r\n");
  EXPECT_EQ(client.call({"CLIENT", "SETNAME"}),
            "-ERR wrong number of arguments for 'client|setname' command\r\n");
  EXPECT_THAT(client.call({"NoSuch", "x"}),
              StartsWith("-ERR unknown command 'NoSuch', with args beginning with: 'x'"));
  EXPECT_THAT(client.call({"CLIENT", "x"}), StartsWith("-ERR unknown subcommand 'x'"));
  EXPECT_THAT(client.call({"CLIENT", "HELP"}), HasSubstr("SETNAME"));
}

TEST(Select, LaterCommands_AreExecutedInThatDatabase) {
  Client client;
  client.send("SET a 1\r\nSELECT 3\r\nSET a 3\r\nMONITOR\r\n");
  EXPECT_THAT(client.node.submitted[0].args, ElementsAre("SET", "a", "1"));
  EXPECT_THAT(client.node.submitted[1].args, ElementsAre("|db", "3", "SET", "a", "3"));
  EXPECT_THAT(client.describe(Instant()), HasSubstr(" db=3 "));
  client.complete(kv::kOk);
  client.complete(kv::kOk);
  client.send("GET a\r\n");
  ASSERT_FALSE(client.node.monitored.empty());
  EXPECT_THAT(client.node.monitored.back(), HasSubstr(" [3 client:9] "));
}

TEST(Select, DatabaseThatDoesNotExist_LeavesTheOldOneSelected) {
  Settings settings;
  settings.databases = 4;
  Client client(settings);
  client.send("SELECT 2\r\n");
  EXPECT_EQ(client.send("SELECT 4\r\n"), "-ERR DB index is out of range\r\n");
  EXPECT_EQ(client.send("SELECT -1\r\n"), "-ERR DB index is out of range\r\n");
  EXPECT_EQ(client.send("SELECT x\r\n"), "-ERR value is not an integer or out of range\r\n");
  for (const char* command : {"MOVE k 4", "SWAPDB 0 4", "COPY a b REPLACE DB 4"}) {
    EXPECT_EQ(client.send(std::string(command) + "\r\n"), "-ERR DB index is out of range\r\n");
  }
  client.send("DBSIZE\r\n");
  EXPECT_THAT(client.node.submitted.back().args, ElementsAre("|db", "2", "DBSIZE"));
}

TEST(Connection, Description_ShowsNameAgeAndLastCommand) {
  Client client;
  client.call({"CLIENT", "SETNAME", "worker"});
  client.call({"SET", "a", "1"});
  const std::string line = client.describe(Instant() + std::chrono::seconds(7));
  EXPECT_THAT(line, StartsWith("id=5 addr=client:9 "));
  EXPECT_THAT(line, HasSubstr(" name=worker "));
  EXPECT_THAT(line, HasSubstr(" age=7 "));
  EXPECT_THAT(line, HasSubstr(" cmd=set"));
}

// go-redis can't parse a line that has any other field.
TEST(Connection, Description_HasOnlyFieldsOfRedis) {
  constexpr std::string_view kFields =
      " id addr laddr fd name age idle flags db sub psub ssub multi watch qbuf qbuf-free argv-mem "
      "multi-mem rbs rbp obl oll omem tot-mem events cmd user redir resp lib-name lib-ver ";
  Client client;
  std::istringstream line(client.describe(Instant()));
  for (std::string field; line >> field;) {
    const std::string name = field.substr(0, field.find('='));
    EXPECT_TRUE(kFields.contains(" " + name + " ")) << field;
  }
}

TEST(LongRead, BehindAWrite_WaitsInsteadOfEnteringTheLog) {
  Client client;
  client.node.add_huge_set();
  client.send("SET k v\r\nSORT huge\r\n");
  ASSERT_EQ(client.node.submitted.size(), 1u);
  client.complete(Reply::ok());
  ASSERT_EQ(client.node.submitted.size(), 1u);
  EXPECT_FALSE(client.node.submitted[0].is_write);
}

TEST(LongRead, OfAKeyThatAPendingWriteMayMakeLarge_WaitsToo) {
  for (const std::string write : {"RENAME k new", "SUNIONSTORE new huge"}) {
    Client client;
    client.node.add_huge_set();
    client.send(write + "\r\nSMEMBERS new\r\n");
    EXPECT_EQ(client.node.submitted.size(), 1u) << write;
  }
}

TEST(LongRead, OfAClientWithItsOwnCache_IsExecutedAtOnce) {
  Client client;
  client.send("HELLO 3\r\nCLIENT TRACKING ON\r\nHGETALL huge\r\n");
  ASSERT_EQ(client.node.submitted.size(), 1u);
  EXPECT_EQ(client.node.encode, nullptr);
}

// Kills: a message that is written into the middle of a reply.
TEST(LongRead, Reply_IsSentInPartsAndMessagesFollowIt) {
  Settings settings;
  settings.output_bytes_pause = 100'000;
  Client client(settings);
  client.send("HELLO 3\r\nSMEMBERS huge\r\n");
  const std::string member(1000, 'm');
  const auto encoded = std::make_shared<PageBuffer>();
  client.node.encode(Reply::set(Reply::Array(1000, Reply::bulk(member))), *encoded);
  client.connection->complete(Instant(),
                              {.key = {5, client.node.submitted[0].request}, .encoded = encoded});
  const std::string first = client.connection->take_output().joined();
  EXPECT_EQ(first.size(), settings.output_bytes_pause);
  EXPECT_GT(client.connection->memory().total, 1'000'000u);
  const std::vector<std::string_view> parts{"news"};
  Push news(parts);
  client.connection->messenger().push(Instant(), news);
  client.connection->resume(Instant());
  EXPECT_TRUE(first + client.receive() ==
              "~1000\r\n" + times(1000, "$1000\r\n" + member + "\r\n") + ">1\r\n$4\r\nnews\r\n");
  EXPECT_LT(client.connection->memory().total, 100u);
}

}  // namespace
}  // namespace holdfast::frontend
