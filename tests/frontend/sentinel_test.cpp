// Tests the sentinel port, and how commands at the data port report nodes that are down or cut off.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "frontend/core/sentinel_view.hpp"
#include "frontend/node.hpp"

namespace holdfast::frontend {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::StartsWith;

// A client of node 1's sentinel port. `data` stands for that node's regular client port.
struct SentinelClient : Client {
  explicit SentinelClient(const std::string& own_password = "", const std::string& of_data = "") {
    settings.password = own_password;
    data.settings.password = of_data;
    node.services.data = &port;
    for (std::uint16_t id = 1; id <= 3; ++id) {
      node.states[NodeId(id)] = {.is_up = true,
                                 .is_current = true,
                                 .sentinel_address = Address{"sentinel", id},
                                 .replica_address = Address{"replica", id}};
    }
    connection.emplace(5, "10.0.0.9:9", settings, node.services, Instant());
  }
  std::vector<std::string> channels_since(const SentinelView& before) const {
    std::vector<std::string> channels;
    SentinelView after = view_as_sentinel(node.services);
    if (!after.has_master) after.leader = before.leader;
    for (const auto& event : events_between(before, after, "m")) channels.push_back(event.channel);
    return channels;
  }

  Client data;
  DataPort port{data.settings, data.node.services};
};

TEST(SentinelPort, EveryCommandOfTheOtherPort_SubmitsNothing) {
  for (const kv::Command* spec : all_specs()) {
    SentinelClient client;
    std::vector<std::string> words = kv::words_of(*spec);
    words.resize(std::max<std::size_t>(words.size(), std::abs(spec->arity)), "1");
    const bool is_shared = resolve_at_sentinel(kv::views(words)).local != nullptr;
    const std::string reply = client.call(words);
    EXPECT_FALSE(client.node.has_requests()) << spec->name;
    EXPECT_EQ(reply.starts_with("-ERR unknown"), !is_shared) << spec->name << ": " << reply;
  }
}

TEST(SentinelPort, DuringAnElection_TheAnswerWaitsForItsResult) {
  SentinelClient client;
  client.node.fake_link = Link::kElecting;
  EXPECT_EQ(client.send("SENTINEL get-master-addr-by-name mymaster\r\nPING\r\n"), "");
  client.node.fake_link = Link::kUp;
  client.node.fake_status.leader = NodeId(2);
  client.connection->wake<ElectionGate>(Instant());
  EXPECT_EQ(client.receive(), "*2\r\n$3\r\ntwo\r\n$4\r\n7002\r\n+PONG\r\n");
}

TEST(SentinelPort, OwnPassword_IsNeededButDoesNotAllowAFailover) {
  SentinelClient client("own", "data");
  EXPECT_THAT(client.send("SENTINEL MASTERS\r\n"), StartsWith("-NOAUTH"));
  EXPECT_EQ(client.send("AUTH own\r\n"), "+OK\r\n");
  EXPECT_THAT(client.send("SENTINEL MASTERS\r\n"), HasSubstr("mymaster"));
  EXPECT_THAT(client.send("SENTINEL FAILOVER mymaster\r\n"), StartsWith("-NOAUTH"));
  EXPECT_EQ(client.send("AUTH data\r\nSENTINEL FAILOVER mymaster\r\n"), "+OK\r\n+OK\r\n");
}

TEST(SentinelPort, DataWithoutAPassword_DoesNotOpenAPortThatHasOne) {
  SentinelClient client("own");
  EXPECT_THAT(client.send("AUTH anything\r\n"), StartsWith("-WRONGPASS"));
}

TEST(SentinelPort, WrongPasswordOfTheData_IsReportedAlthoughThePortNeedsNone) {
  SentinelClient client("", "data");
  EXPECT_THAT(client.send("AUTH default guess\r\n"), StartsWith("-WRONGPASS"));
  EXPECT_EQ(client.node.wrong_passwords.size(), 1U);
}

TEST(SentinelPort, UserWhoMayNotTransferLeadership_CannotFailOver) {
  SentinelClient client("", "data");
  client.data.node.machine.run({"|set-user", "app", "nopass", "on", "nopass", "+@all", "-@admin"});
  EXPECT_THAT(client.send("AUTH app x\r\nSENTINEL FAILOVER mymaster\r\n"),
              StartsWith("+OK\r\n-NOPERM"));
}

TEST(SentinelPort, ProtectedMode_RefusesOnlyWhereThePortForDataWould) {
  for (const std::string password : {"", "data"}) {
    SentinelClient client("", password);
    client.settings.protected_mode = client.data.settings.protected_mode = true;
    client.connection.emplace(5, "10.0.0.9:9", client.settings, client.node.services, Instant());
    EXPECT_EQ(client.connection->is_denied(), password.empty());
  }
}

TEST(SentinelPort, ReplicaThatIsDown_HasTheFieldThatRueidisReads) {
  SentinelClient client;
  EXPECT_THAT(client.send("SENTINEL REPLICAS mymaster\r\n"), Not(HasSubstr("s-down-time")));
  client.node.states[NodeId(2)].is_up = false;
  EXPECT_THAT(client.send("SENTINEL REPLICAS mymaster\r\n"), HasSubstr("s-down-time"));
}

TEST(SentinelEvents, EachChange_HasTheMessagesOfSentinel) {
  SentinelClient client;
  const SentinelView first = view_as_sentinel(client.node.services);
  EXPECT_THAT(client.channels_since(first), IsEmpty());
  client.node.states[NodeId(2)].is_up = false;
  EXPECT_THAT(client.channels_since(first), ElementsAre("+sdown", "+sdown"));
  client.node.states[NodeId(2)].is_up = true;
  client.node.fake_link = Link::kCutOff;
  EXPECT_THAT(client.channels_since(first), ElementsAre("+sdown", "+odown"));
  client.node.fake_link = Link::kUp;
  client.node.fake_status.leader = NodeId(3);
  EXPECT_THAT(client.channels_since(first),
              ElementsAre("+new-epoch", "+switch-master", "+slave", "+slave"));
  EXPECT_EQ(events_between(first, view_as_sentinel(client.node.services), "m")[1].text,
            "m one 7001 three 7003");
}

TEST(FollowerWithASentinel, IsAReplicaForLibrariesAndAMasterForLoadBalancers) {
  Client client;
  client.node.fake_status.leader = NodeId(2);
  client.connection->show_true_role();
  EXPECT_THAT(client.call({"INFO", "replication"}), HasSubstr("role:slave"));
  EXPECT_THAT(client.send("INFO replication\r\n"), HasSubstr("role:master"));
  client.node.fake_link = Link::kCutOff;
  EXPECT_THAT(client.send("INFO replication\r\n"), HasSubstr("role:slave"));
}

TEST(StandaloneMode, InfoHelloAndCluster_AnswerAsASingleRedis) {
  Client client;
  client.settings.is_standalone = true;
  const std::string info = client.send("INFO\r\n");
  EXPECT_THAT(info, HasSubstr("redis_mode:standalone"));
  EXPECT_THAT(info, HasSubstr("cluster_enabled:0"));
  EXPECT_THAT(client.send("HELLO\r\n"), HasSubstr("standalone"));
  EXPECT_EQ(client.send("CLUSTER SLOTS\r\n"),
            "-ERR This instance has cluster support disabled\r\n");
}

TEST(NodeThatIsCutOff, FailedRequest_EndsTheConnectionUnlessItHasPipelined) {
  Client single;
  single.send("GET a\r\n");
  EXPECT_FALSE(single.connection->should_leave(Instant(std::chrono::hours(1)), false));
  single.complete(kv::Reply::error("CLUSTERDOWN no leader"));
  EXPECT_TRUE(single.connection->should_leave(Instant(), true));

  Client pipelining;
  pipelining.send("GET a\r\nGET b\r\n");
  pipelining.complete(kv::Reply::error("CLUSTERDOWN no leader"));
  pipelining.complete(kv::Reply::error("CLUSTERDOWN no leader"));
  EXPECT_FALSE(pipelining.connection->should_leave(Instant(), true));
  EXPECT_TRUE(pipelining.connection->should_leave(Instant(std::chrono::hours(1)), false));
}

TEST(NodeThatIsDown, ClusterCommands_TreatItAsRedisDoes) {
  Client client;
  client.node.states[NodeId(3)] = {};
  EXPECT_THAT(client.send("CLUSTER SLOTS\r\n"), Not(HasSubstr("three")));
  EXPECT_THAT(client.send("CLUSTER NODES\r\n"), HasSubstr("three:7003@0 slave,fail "));
  EXPECT_THAT(client.send("CLUSTER SHARDS\r\n"), HasSubstr("health\r\n$4\r\nfail"));
}

TEST(NodeThatAppliesItsLog, HasALagAndGetsNoLeadership) {
  Client client;
  client.node.fake_status.last_index = Index(9);
  client.node.fake_status.match = {{NodeId(2), Index(9)}};
  client.node.states[NodeId(2)] = {.is_up = true, .applied = Index(2), .unapplied = 7};
  EXPECT_THAT(client.send("RAFT MEMBERS\r\n"), HasSubstr("match\r\n:9\r\n$3\r\nlag\r\n:7\r\n"));
  EXPECT_THAT(client.send("RAFT TRANSFER 2\r\n"), HasSubstr("still applying its log"));
}

}  // namespace
}  // namespace holdfast::frontend
