#include "frontend/core/redis_commands.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "frontend/node.hpp"

namespace holdfast::frontend {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::Not;
using testing::StartsWith;

TEST(RedisCommands, AreFoundByTheirWholeNameOnly) {
  EXPECT_EQ(find_redis_command("Failover"), "failover");
  EXPECT_EQ(find_redis_command("CLUSTER", "MEET"), "cluster|meet");
  EXPECT_EQ(find_redis_command("acl"), "acl") << "the first one";
  EXPECT_EQ(find_redis_command("zunionstore"), "zunionstore") << "the last one";
  EXPECT_EQ(find_redis_command("cluster", "nosuch"), "");
  EXPECT_EQ(find_redis_command("cluster", ""), "");
  for (const char* name : {"cluster|meet", "meet", "fail", "nosuch", "", "failover acl"}) {
    EXPECT_EQ(find_redis_command(name), "") << name;
  }
}

TEST(RedisCommands, MissingOnes_AreThoseWithoutARowInTheTables) {
  EXPECT_THAT(missing_redis_commands(), Contains("failover"));
  EXPECT_THAT(missing_redis_commands(), Not(Contains("get")));
  EXPECT_THAT(missing_redis_commands(), Not(Contains("client|id")));
}

TEST(MissingCommand, IsReportedWithTheClientThatAskedForIt) {
  Client client;
  client.call({"CLIENT", "SETNAME", "shop"});
  client.call({"CLIENT", "SETINFO", "LIB-NAME", "redis-py"});
  EXPECT_THAT(client.call({"FAILOVER", "ABORT"}), StartsWith("-ERR unknown command 'FAILOVER'"));
  client.call({"MULTI"});
  EXPECT_THAT(client.call({"cluster", "meet"}), StartsWith("-ERR unknown subcommand 'meet'"));
  EXPECT_THAT(client.node.missing_commands,
              ElementsAre("client:9 'shop' 'redis-py': failover",
                          "client:9 'shop' 'redis-py': cluster|meet"));
}

TEST(MissingCommand, OfTheNewestRedis_IsReported) {
  for (const std::string command :
       {"backup", "blmovem", "ft.aliaslist", "himport", "lmovem", "sdiffcard", "sunioncard"}) {
    Client client;
    EXPECT_THAT(client.call({command, "a"}), StartsWith("-ERR unknown command"));
    EXPECT_THAT(client.node.missing_commands, ElementsAre("client:9: " + command));
  }
}

TEST(MissingCommand, ThatAsksForAnRdbFile_NamesTheToolsThatMakeOne) {
  Client client;
  for (const std::string command : {"SYNC", "psync", "REPLCONF"}) {
    const std::string error = client.call({command});
    EXPECT_THAT(error, StartsWith("-ERR unknown command '" + command + "'"));
    EXPECT_THAT(error, testing::HasSubstr("`holdfast backup`"));
    EXPECT_THAT(error, testing::HasSubstr("`holdfast export --format rdb`"));
  }
}

// The node logs each command once. A stranger must not use up that line.
TEST(MissingCommand, BeforeAuthentication_IsNotReported) {
  Settings settings;
  settings.password = "secret";
  Client client(settings);
  EXPECT_THAT(client.call({"FAILOVER"}), StartsWith("-ERR unknown command 'FAILOVER'"));
  EXPECT_THAT(client.node.missing_commands, IsEmpty());
}

TEST(MissingCommand, ThatRedisDoesNotHaveEither_IsNotReported) {
  Client client;
  client.call({"NOSUCH"});
  client.call({"CLIENT", "NOSUCH"});
  EXPECT_THAT(client.node.missing_commands, IsEmpty());
}

}  // namespace
}  // namespace holdfast::frontend
