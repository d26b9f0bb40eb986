// Tests the statistics in INFO, SLOWLOG, LATENCY and MONITOR, and the option maxmemory.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "frontend/node.hpp"

namespace holdfast::frontend {
namespace {

using kv::Reply;
using std::chrono::microseconds;
using std::chrono::milliseconds;
using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

constexpr Instant kStart{std::chrono::seconds(5)};

replica::Timings recorded_timings(const std::vector<std::string>& args) {
  replica::Timings timings{.asked = kStart,
                           .sent = kStart + milliseconds(2),
                           .durable = kStart + milliseconds(12),
                           .committed = kStart + milliseconds(15),
                           .execution = milliseconds(1)};
  const std::vector<std::string_view> views(args.begin(), args.end());
  timings.command.assign(views);
  return timings;
}

TEST(CommandStatistics, CallsFailuresAndRejections_AreCounted) {
  Client client;
  client.send("INCR n\r\nINCR\r\nGET\r\nNOSUCH\r\nPING\r\n");
  client.complete(Reply::error("WRONGTYPE no"), kStart + microseconds(300), {.asked = kStart});
  const std::string info = client.call({"INFO", "commandstats"});
  EXPECT_THAT(info, HasSubstr("cmdstat_incr:calls=1,usec=300,usec_per_call=300.00,"
                              "rejected_calls=1,failed_calls=1\r\n"));
  EXPECT_THAT(info, HasSubstr("cmdstat_get:calls=0,usec=0,usec_per_call=0.00,rejected_calls=1"));
  EXPECT_THAT(info, HasSubstr("cmdstat_ping:calls=1,"));
  EXPECT_THAT(client.call({"INFO", "errorstats"}),
              AllOf(HasSubstr("errorstat_ERR:count=3"), HasSubstr("errorstat_WRONGTYPE:count=1")));
  EXPECT_THAT(client.call({"INFO"}), Not(HasSubstr("cmdstat_")));
  EXPECT_THAT(client.call({"INFO", "latencystats"}),
              HasSubstr("latency_percentiles_usec_incr:p50=300,p99=300,p99.9=300\r\n"));
  EXPECT_EQ(client.call({"CONFIG", "RESETSTAT"}), "+OK\r\n");
  EXPECT_THAT(client.call({"INFO", "commandstats"}), Not(HasSubstr("cmdstat_incr")));
}

TEST(CommandStatistics, TimesBetweenPowersOfTwo_HaveTheirOwnPercentilesAndShareABucket) {
  Client client;
  for (const std::int64_t us : {0LL, 512LL, 600LL, 900LL, 5'000'000'000LL}) {
    client.node.shared.statistics.answered(kStart, *find_spec("get"), microseconds(us),
                                           Reply::null());
  }
  EXPECT_THAT(client.call({"INFO", "latencystats"}), HasSubstr("_get:p50=607,p99=3600000000,"));
  EXPECT_THAT(client.call({"LATENCY", "HISTOGRAM", "get"}),
              testing::EndsWith("*6\r\n:1\r\n:1\r\n:1024\r\n:4\r\n:2147483648\r\n:5\r\n"));
}

TEST(CommandStatistics, CommandsOfATransaction_AreCountedWhenItIsExecuted) {
  Client client;
  client.send("MULTI\r\nSET a 1\r\nPING\r\nINCR b\r\nEXEC\r\n");
  const auto timings = recorded_timings(client.node.submitted.front().args);
  client.complete(Reply::array({Reply::ok(), Reply::status("PONG"), Reply::error("WRONGTYPE no")}),
                  kStart + milliseconds(16), timings);
  const std::string info = client.call({"INFO", "commandstats"});
  for (const char* count : {"exec:calls=1,", "multi:calls=1,", "ping:calls=1,", "set:calls=1,"}) {
    EXPECT_THAT(info, HasSubstr(std::string("\r\ncmdstat_") + count));
  }
  EXPECT_THAT(info, HasSubstr("cmdstat_incr:calls=1,usec=16000,usec_per_call=16000.00,"
                              "rejected_calls=0,failed_calls=1\r\n"));
}

TEST(CommandStatistics, CallsByScripts_DoNotChangeTheMeanTime) {
  Client client;
  client.send("INCR n\r\n");
  client.complete(Reply::integer(1), kStart + microseconds(300), {.asked = kStart});
  client.node.shared.statistics.called_by_scripts("incr", 2);
  EXPECT_THAT(client.call({"INFO", "commandstats"}),
              HasSubstr("cmdstat_incr:calls=3,usec=300,usec_per_call=300.00,"));
}

TEST(CommandStatistics, ManyDifferentErrors_TakeBoundedMemory) {
  Client client;
  for (int i = 0; i < 1000; ++i) {
    client.send("GET a\r\n");
    std::string code = std::to_string(i);
    for (char& digit : code) digit = static_cast<char>(digit - '0' + 'A');
    client.complete(Reply::error(code + " x"));
  }
  EXPECT_EQ(client.node.shared.statistics.errors().size(), 96u + 1) << "the others count as ERR";
  EXPECT_EQ(client.node.shared.statistics.errors_total(), 1000u);
}

TEST(Info, HitsAndMisses_AreCounted) {
  Client client;
  client.send("GET a\r\nMGET a b\r\nSTRLEN a\r\n");
  client.complete(Reply::null());
  client.complete(Reply::array({Reply::bulk("1"), Reply::null()}));
  client.complete(Reply::integer(1));
  EXPECT_THAT(client.call({"INFO", "stats"}),
              HasSubstr("keyspace_hits:1\r\nkeyspace_misses:2\r\n"));
  client.call({"CONFIG", "RESETSTAT"});
  EXPECT_THAT(client.call({"INFO", "stats"}), HasSubstr("keyspace_misses:0\r\n"));
}

TEST(Info, RequestIsNotSlow_ItsExecutionCountsToo) {
  Client client;
  client.send("INCR n\r\n");
  client.complete(Reply::integer(1), kStart + microseconds(300),
                  {.asked = kStart, .execution = microseconds(70)});
  EXPECT_THAT(client.call({"INFO", "stats"}), HasSubstr("\r\neventloop_duration_cmd_sum:70\r\n"));
}

TEST(Info, ExpiredKeys_AreCountedSinceTheLastReset) {
  Client client;
  client.node.fake_status.removals.keys_expired = 5;
  EXPECT_THAT(client.call({"INFO", "stats"}), HasSubstr("\r\nexpired_keys:5\r\n"));
  client.call({"CONFIG", "RESETSTAT"});
  client.node.fake_status.removals.keys_expired = 7;
  EXPECT_THAT(client.call({"INFO", "stats"}), HasSubstr("\r\nexpired_keys:2\r\n"));
}

TEST(Info, Keyspace_ShowsKeysAndMeanTtl) {
  Client client;
  EXPECT_THAT(client.call({"INFO", "keyspace"}), Not(HasSubstr("db0")));
  client.node.fake_status.databases = {
      {.number = 0, .keys = 3, .keys_expiring = 2, .ttl_mean_ms = 1500},
      {.number = 12, .keys = 1, .keys_expiring = 0, .ttl_mean_ms = 0}};
  EXPECT_THAT(client.call({"INFO", "keyspace"}),
              HasSubstr("\r\ndb0:keys=3,expires=2,avg_ttl=1500,subexpiry=0\r\n"
                        "db12:keys=1,expires=0,avg_ttl=0,subexpiry=0\r\n"));
}

TEST(PerSecond, ReturnsTheLastCompleteSecond) {
  PerSecond bytes;
  bytes.add(kStart, 100);
  bytes.add(kStart + milliseconds(999), 50);
  EXPECT_EQ(bytes.at(kStart + milliseconds(999)), 0u);
  EXPECT_EQ(bytes.at(kStart + milliseconds(1000)), 150u);
  bytes.add(kStart + milliseconds(1500), 7);
  EXPECT_EQ(bytes.at(kStart + milliseconds(1500)), 150u);
  EXPECT_EQ(bytes.at(kStart + milliseconds(2500)), 7u);
  EXPECT_EQ(bytes.at(kStart + milliseconds(3500)), 0u) << "nothing came for a second";
}

TEST(Info, InputRate_IsInKilobytesPerSecond) {
  Client client;
  client.connection->receive(kStart, "ECHO " + std::string(2030, 'x') + "\r\n");
  client.receive();
  client.connection->receive(kStart + milliseconds(1100), "INFO stats\r\n");
  EXPECT_THAT(client.receive(), HasSubstr("\r\ninstantaneous_input_kbps:1.99\r\n"));
}

std::vector<std::string> all_words_of(const SlowLog::Entry& entry) {
  return entry.words.shown_to(ReadableKeys(kv::Users(), kv::kDefaultUser));
}

TEST(SlowLog, RequestThatOnlyWaited_IsListedApart) {
  Client client;
  client.send("SET a 1\r\n");
  client.complete(Reply::ok(), kStart + milliseconds(16), recorded_timings({"SET", "a", "1"}));
  EXPECT_EQ(client.call({"SLOWLOG", "LEN"}), ":0\r\n");
  EXPECT_THAT(client.call({"SLOWLOG", "GET", "9", "WAITING"}),
              AllOf(HasSubstr(":16000\r\n"), HasSubstr("disk 10000 us")));
  client.call({"SLOWLOG", "RESET"});
  EXPECT_EQ(client.call({"SLOWLOG", "GET", "9", "WAITING"}), "*0\r\n");
}

TEST(SlowLog, SlowRequest_IsLoggedWithItsPhases) {
  Client client;
  client.settings.slower_than_us = 1000;
  client.call({"CLIENT", "SETNAME", "me"});
  client.send("SET a 1\r\n");
  client.complete(Reply::ok(), kStart + milliseconds(16), recorded_timings({"SET", "a", "1"}));
  client.send("SET a 1\r\n");
  client.complete(Reply::ok(), kStart + milliseconds(16), {.asked = kStart});
  EXPECT_EQ(client.call({"SLOWLOG", "LEN"}), ":1\r\n");
  const std::string text = "(waiting 2000 us, disk 10000 us, quorum 3000 us, apply 1000 us)";
  EXPECT_EQ(client.call({"SLOWLOG", "GET"}),
            "*1\r\n*6\r\n:0\r\n:1700000000\r\n:1000\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n"
            "$8\r\nclient:9\r\n$2\r\nme\r\n");
  EXPECT_THAT(client.call({"SLOWLOG", "GET", "1", "PHASES"}),
              HasSubstr("*4\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n$" + std::to_string(text.size()) +
                        "\r\n" + text + "\r\n$8\r\nclient:9\r\n"));
  EXPECT_EQ(client.call({"SLOWLOG", "GET", "0"}), "*0\r\n");
  EXPECT_THAT(client.call({"SLOWLOG", "GET", "-2"}), StartsWith("-ERR count should be"));
  EXPECT_EQ(client.call({"SLOWLOG", "RESET"}), "+OK\r\n");
  EXPECT_EQ(client.call({"SLOWLOG", "LEN"}), ":0\r\n");
}

TEST(SlowLog, CommandsWithoutData_AreLoggedUnlessTheyMayHaveAPassword) {
  Settings settings;
  settings.password = "secret";
  Client client(settings);
  client.settings.slower_than_us = 0;
  client.send("AUTH secret\r\nPING\r\nCLIENT ID\r\n");
  const auto& entries = client.node.shared.statistics.slowlog.entries();
  ASSERT_EQ(entries.size(), 2u);
  EXPECT_THAT(all_words_of(entries[0]), ElementsAre("CLIENT", "ID"));
  EXPECT_THAT(all_words_of(entries[1]), ElementsAre("PING"));
}

TEST(SlowLog, KeepsTheNewestEntriesWithShortenedArguments) {
  Client client;
  client.call({"CONFIG", "SET", "slowlog-max-len", "3", "slowlog-log-slower-than", "0"});
  std::vector<std::string> args(41, std::string(200, 'x'));
  for (int i = 0; i < 5; ++i) {
    client.send("SET a 1\r\n");
    client.complete(Reply::ok(), kStart + milliseconds(16), recorded_timings(args));
  }
  const auto& entries = client.node.shared.statistics.slowlog.entries();
  ASSERT_EQ(entries.size(), 3u);
  EXPECT_EQ(entries.front().id, 4u);
  ASSERT_EQ(all_words_of(entries.front()).size(), 32u);
  EXPECT_EQ(all_words_of(entries.front())[1], std::string(128, 'x') + "... (72 more bytes)");
  EXPECT_EQ(all_words_of(entries.front())[31], "... (10 more arguments)");
  client.call({"CONFIG", "SET", "slowlog-log-slower-than", "-1"});
  client.send("SET a 1\r\n");
  client.complete(Reply::ok(), kStart + milliseconds(16), recorded_timings(args));
  EXPECT_EQ(entries.front().id, 4u) << "a negative bound turns it off";
}

TEST(Latency, PhasesAboveTheThreshold_AreRecorded) {
  Client client;
  client.send("SET a 1\r\n");
  client.complete(Reply::ok(), kStart + milliseconds(16), recorded_timings({"SET", "a", "1"}));
  EXPECT_EQ(client.call({"LATENCY", "LATEST"}), "*0\r\n");
  client.call({"CONFIG", "SET", "latency-monitor-threshold", "5"});
  client.send("SET a 1\r\n");
  client.complete(Reply::ok(), kStart + milliseconds(16), recorded_timings({"SET", "a", "1"}));
  EXPECT_EQ(client.call({"LATENCY", "LATEST"}),
            "*2\r\n*4\r\n$4\r\ndisk\r\n:1700000000\r\n:10\r\n:10\r\n"
            "*4\r\n$7\r\nrequest\r\n:1700000000\r\n:16\r\n:16\r\n");
  EXPECT_EQ(client.call({"LATENCY", "HISTORY", "disk"}), "*1\r\n*2\r\n:1700000000\r\n:10\r\n");
  EXPECT_THAT(client.call({"LATENCY", "DOCTOR"}), HasSubstr("disk: 1 times"));
  EXPECT_EQ(client.call({"LATENCY", "RESET", "disk", "nosuch"}), ":1\r\n");
  EXPECT_EQ(client.call({"LATENCY", "HISTORY", "disk"}), "*0\r\n");
}

TEST(Latency, HistogramOfAContainer_HasItsSubcommands) {
  Client client;
  client.send("CLIENT ID\r\nCLIENT GETNAME\r\nPING\r\n");
  EXPECT_THAT(client.call({"LATENCY", "HISTOGRAM", "client"}),
              AllOf(StartsWith("*4\r\n$14\r\nclient|getname\r\n"), HasSubstr("client|id\r\n")));
}

TEST(Monitor, RefusedCommands_AreNotShown) {
  Client client;
  client.call({"MONITOR"});
  client.send("NOSUCH x\r\nGET\r\nCLIENT NOSUCH\r\nGET a\r\n");
  EXPECT_THAT(client.node.monitored, ElementsAre(HasSubstr("\"GET\" \"a\"")));
}

TEST(Monitor, ReceivesEveryCommandExceptPasswords) {
  Client client;
  EXPECT_EQ(client.call({"MONITOR"}), "+OK\r\n");
  client.call({"AUTH", "secret"});
  client.call({"HELLO", "2", "AUTH", "default", "secret"});
  client.call({"ECHO", std::string("a\"\n\x01", 4)});
  EXPECT_THAT(client.node.monitored,
              ElementsAre("1700000000.000042 [0 client:9] \"ECHO\" \"a\\\"\\n\\x01\""));
  EXPECT_TRUE(client.connection->messenger().send_monitor_line("a line"));
  EXPECT_EQ(client.receive(), "+a line\r\n");
  client.call({"RESET"});
  EXPECT_FALSE(client.connection->messenger().send_monitor_line("a line"));
  EXPECT_EQ(client.node.shared.statistics.monitors.size(), 0u);
}

TEST(Monitor, CommandThatWaitsForReads_IsShownOnce) {
  Client client;
  client.call({"MONITOR"});
  client.send("GET a\r\nSET a 1\r\n");
  client.complete(Reply::null());
  ASSERT_EQ(client.node.submitted.size(), 1u);
  EXPECT_EQ(client.node.monitored.size(), 2u);
}

TEST(Monitor, ClientThatDoesNotReadItsLines_IsClosed) {
  Settings settings;
  settings.monitor_bytes_max = 1000;
  Client client(settings);
  client.call({"MONITOR"});
  client.connection->messenger().send_monitor_line("this one fills the socket");
  EXPECT_FALSE(client.connection->take_output().empty());
  client.connection->messenger().send_monitor_line(std::string(2000, 'x'));
  client.connection->end_turn(Instant());
  EXPECT_FALSE(client.connection->overflowed()) << "one line may be longer";
  client.connection->messenger().send_monitor_line("a line");
  client.connection->end_turn(Instant());
  EXPECT_TRUE(client.connection->overflowed());
}

TEST(Monitor, ClosedConnection_IsNoLongerCounted) {
  Client client;
  client.call({"MONITOR"});
  EXPECT_EQ(client.node.shared.statistics.monitors.size(), 1u);
  client.connection.reset();
  EXPECT_EQ(client.node.shared.statistics.monitors.size(), 0u);
}

// The node decides by itself below kv::kRealMaxmemoryMin. Above it, the replicas do.
TEST(MaxMemory, Exceeded_WritesThatMayNeedMoreAreRefused) {
  Client client;
  EXPECT_EQ(client.call({"CONFIG", "SET", "maxmemory", "1m"}), "+OK\r\n");
  EXPECT_EQ(client.call({"CONFIG", "GET", "maxmemory"}),
            "*2\r\n$9\r\nmaxmemory\r\n$7\r\n1000000\r\n");
  for (const char* write : {"SET a 1\r\n", "APPEND a 1\r\n", "ONCE 1 1 SET a 1\r\n"}) {
    EXPECT_EQ(client.send(write), "-OOM command not allowed when used memory > 'maxmemory'.\r\n");
  }
  EXPECT_FALSE(client.node.has_requests());
  client.send("DEL a\r\n");
  client.send("GET a\r\n");
  EXPECT_EQ(client.node.submitted.size(), 2u);
  client.complete(Reply::integer(1));
  client.complete(Reply::null());
  client.node.memory = 1'000'000;
  EXPECT_EQ(client.send("SET a 1\r\n"), "");
}

TEST(MaxMemory, ExceededDuringATransaction_ExecFails) {
  Client client;
  client.call({"CONFIG", "SET", "maxmemory", "1m"});
  EXPECT_THAT(client.send("MULTI\r\nSET a 1\r\n"), HasSubstr("-OOM command not allowed"));
  client.node.memory = 1'000'000;
  EXPECT_EQ(client.send("EXEC\r\n"),
            "-EXECABORT Transaction discarded because of previous errors.\r\n");
  EXPECT_EQ(client.send("MULTI\r\nSET a 1\r\n"), "+OK\r\n+QUEUED\r\n");
  client.node.memory = 1'500'000;
  EXPECT_THAT(client.send("EXEC\r\n"), HasSubstr("discarded because of: OOM command not allowed"));
  EXPECT_FALSE(client.node.has_requests());
}

// The request was executed before, so its client must get the recorded reply.
TEST(MaxMemory, Exceeded_RepeatedRequestsAreSubmitted) {
  Client client;
  client.call({"CONFIG", "SET", "maxmemory", "1mb"});
  const std::string session = std::to_string(client.node.machine.open_session());
  client.node.machine.run({"ONCE", session, "1", "SET", "a", "1"});
  client.send("ONCE " + session + " 1 ACK 1 SET a 1\r\n");
  EXPECT_EQ(client.node.submitted.size(), 1u);
  client.send("MULTI\r\nSET a 1\r\nONCE " + session + " 1 EXEC\r\n");
  EXPECT_EQ(client.node.submitted.size(), 2u);
}

TEST(ConfigSet, OneInvalidValue_ChangesNothing) {
  Client client;
  EXPECT_THAT(
      client.call({"CONFIG", "SET", "maxmemory", "5", "slowlog-max-len", "x"}),
      StartsWith("-ERR CONFIG SET failed (possibly related to argument 'slowlog-max-len')"));
  EXPECT_EQ(client.settings.maxmemory, 0u);
  EXPECT_THAT(client.call({"CONFIG", "SET", "maxmemory", "-1"}), StartsWith("-ERR CONFIG SET"));
  EXPECT_THAT(client.call({"CONFIG", "SET", "maxmemory", "99999999999gb"}),
              StartsWith("-ERR CONFIG SET"));
}

}  // namespace
}  // namespace holdfast::frontend
