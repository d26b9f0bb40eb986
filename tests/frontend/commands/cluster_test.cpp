// Tests which clients a node serves itself, and which ones it redirects to the leader.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "frontend/core/local_command.hpp"
#include "frontend/node.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

// Node 1 follows node 2.
class OnAFollower : public testing::Test {
 protected:
  OnAFollower() {
    client_.node.fake_status.role = replica::Role::kFollower;
    client_.node.fake_status.leader = NodeId(2);
  }
  void become_aware() { client_.call({"CLUSTER", "SLOTS"}); }

  Client client_;
};

TEST_F(OnAFollower, PlainClient_IsServed) {
  EXPECT_EQ(client_.call({"SET", "a", "1"}), "");
  EXPECT_EQ(client_.node.submitted.size(), 1u);
}

TEST_F(OnAFollower, ClusterClient_IsRedirectedWithTheSlotOfItsKey) {
  become_aware();
  EXPECT_EQ(client_.call({"SET", "foo", "1"}), "-MOVED 12182 two:7002\r\n");
  EXPECT_EQ(client_.call({"GET", "foo"}), "-MOVED 12182 two:7002\r\n");
  EXPECT_EQ(client_.call({"MSET", "{foo}a", "1", "b", "2"}), "-MOVED 12182 two:7002\r\n");
  EXPECT_EQ(client_.call({"ONCE", "1024", "1", "INCR", "foo"}), "-MOVED 12182 two:7002\r\n");
  EXPECT_EQ(client_.call({"ONCE", "1024", "1", "ACK", "1", "INCR", "foo"}),
            "-MOVED 12182 two:7002\r\n");
  EXPECT_TRUE(client_.node.submitted.empty());
}

TEST_F(OnAFollower, AskingForTheNodes_MakesAClusterClient) {
  for (const char* question : {"SLOTS", "SHARDS", "NODES"}) {
    Client client;
    client.node.fake_status.leader = NodeId(2);
    client.call({"CLUSTER", "INFO"});
    client.call({"CLUSTER", "KEYSLOT", "foo"});
    client.call({"GET", "foo"});
    EXPECT_EQ(client.node.submitted.size(), 1u) << "these commands do not name the nodes";
    client.complete(kv::Reply::null());
    client.call({"CLUSTER", question});
    EXPECT_THAT(client.call({"GET", "foo"}), StartsWith("-MOVED ")) << question;
  }
}

TEST_F(OnAFollower, CommandsWithoutKeys_AreNotRedirected) {
  become_aware();
  client_.call({"DBSIZE"});
  client_.call({"FLUSHALL"});
  client_.complete(kv::Reply::integer(0));
  client_.call({"SESSION", "OPEN"});
  EXPECT_EQ(client_.node.submitted.size(), 2u);
}

TEST_F(OnAFollower, ReadonlyMaxstale_AllowsStaleReads) {
  EXPECT_EQ(client_.call({"READONLY", "MAXSTALE", "250"}), "+OK\r\n");
  client_.call({"GET", "k"});
  EXPECT_EQ(client_.node.max_stale, std::chrono::milliseconds(250));
  client_.complete(kv::Reply::null());
  EXPECT_EQ(client_.call({"READONLY", "MAXSTALE"}), "-ERR syntax error\r\n");
  EXPECT_EQ(client_.call({"READONLY", "MAXSTALE", "x"}),
            "-ERR value is not an integer or out of range\r\n");
  EXPECT_EQ(client_.call({"READONLY", "MAXSTALE", "-1"}),
            "-ERR MAXSTALE must be from 0 to 86400000 milliseconds\r\n");
}

TEST_F(OnAFollower, ReadonlyClient_ReadsHereAndWritesAtTheLeader) {
  become_aware();
  EXPECT_EQ(client_.call({"READONLY"}), "+OK\r\n");
  EXPECT_THAT(client_.call({"SET", "foo", "1"}), StartsWith("-MOVED "));
  EXPECT_EQ(client_.call({"GET", "foo"}), "");
  EXPECT_EQ(client_.node.submitted.size(), 1u);
  client_.complete(kv::Reply::null());
  client_.call({"READWRITE"});
  EXPECT_THAT(client_.call({"GET", "foo"}), StartsWith("-MOVED "));
}

TEST_F(OnAFollower, DuringAnElection_RequestsWaitHere) {
  become_aware();
  client_.node.fake_status.leader = NodeId();
  EXPECT_EQ(client_.call({"SET", "foo", "1"}), "");
  EXPECT_EQ(client_.node.submitted.size(), 1u);
}

TEST_F(OnAFollower, LeaderWithUnknownAddress_ClientIsNotRedirected) {
  become_aware();
  client_.node.addresses.erase(NodeId(2));
  EXPECT_EQ(client_.call({"SET", "foo", "1"}), "");
  EXPECT_EQ(client_.node.submitted.size(), 1u);
}

// A client that does not know clusters can write to a follower, and some clients refuse to work
// with a node that says it is a replica.
TEST_F(OnAFollower, PlainClient_IsToldThatThisNodeIsTheMaster) {
  EXPECT_EQ(client_.call({"ROLE"}), "*3\r\n$6\r\nmaster\r\n:9\r\n*0\r\n");
  EXPECT_THAT(client_.call({"INFO", "replication"}), HasSubstr("role:master\r\n"));
  EXPECT_THAT(client_.call({"HELLO"}), HasSubstr("$4\r\nrole\r\n$6\r\nmaster\r\n"));
}

TEST_F(OnAFollower, PlainClient_SeesTheLinkToTheLeader) {
  EXPECT_THAT(client_.call({"INFO", "replication"}),
              HasSubstr("master_host:two\r\nmaster_port:7002\r\nmaster_link_status:up\r\n"));
}

TEST_F(OnAFollower, ClusterClient_IsToldThatTheLeaderIsTheMaster) {
  become_aware();
  EXPECT_EQ(client_.call({"ROLE"}),
            "*5\r\n$5\r\nslave\r\n$3\r\ntwo\r\n:7002\r\n$9\r\nconnected\r\n:9\r\n");
  EXPECT_THAT(client_.call({"INFO", "replication"}),
              AllOf(HasSubstr("role:slave\r\nmaster_host:two\r\nmaster_port:7002\r\n"),
                    HasSubstr("master_link_status:up\r\n")));
  EXPECT_THAT(client_.call({"HELLO"}), HasSubstr("$4\r\nrole\r\n$7\r\nreplica\r\n"));
}

TEST_F(OnAFollower, Views_ShowTheLeaderAsTheMasterOfAllSlots) {
  EXPECT_THAT(client_.call({"CLUSTER", "SLOTS"}),
              StartsWith("*1\r\n*5\r\n:0\r\n:16383\r\n*4\r\n$3\r\ntwo\r\n:7002\r\n"));
  const std::string nodes = client_.call({"CLUSTER", "NODES"});
  const std::string two = "00000002" + std::string(32, '0');
  EXPECT_THAT(nodes, HasSubstr(two + " two:7002@0 master - 0 0 4 connected 0-16383\n"));
  EXPECT_THAT(nodes, HasSubstr("00000001" + std::string(32, '0') + " one:7001@0 myself,slave " +
                               two + " "));
  EXPECT_THAT(client_.call({"CLUSTER", "SHARDS"}),
              HasSubstr("$8\r\nendpoint\r\n$3\r\ntwo\r\n$4\r\nrole\r\n$6\r\nmaster\r\n"));
  EXPECT_THAT(client_.call({"CLUSTER", "INFO"}),
              AllOf(HasSubstr("cluster_state:ok"), HasSubstr("cluster_known_nodes:3")));
}

// A client gives up if it is shown no master. This node holds requests until there is a leader.
TEST_F(OnAFollower, ViewsDuringAnElection_ShowThisNodeAsTheMaster) {
  client_.node.fake_status.leader = NodeId();
  EXPECT_THAT(client_.call({"CLUSTER", "SLOTS"}),
              StartsWith("*1\r\n*5\r\n:0\r\n:16383\r\n*4\r\n$3\r\none\r\n:7001\r\n"));
  EXPECT_THAT(client_.call({"ROLE"}), HasSubstr("master"));
  EXPECT_THAT(client_.call({"CLUSTER", "INFO"}), HasSubstr("cluster_state:fail"));
}

TEST_F(OnAFollower, NodeWithUnknownAddress_IsNotShown) {
  client_.node.addresses.erase(NodeId(3));
  EXPECT_THAT(client_.call({"CLUSTER", "SLOTS"}), Not(HasSubstr("three")));
}

TEST(OnTheLeader, ClusterClient_IsServed) {
  Client client;
  client.call({"CLUSTER", "SLOTS"});
  EXPECT_EQ(client.call({"SET", "foo", "1"}), "");
  EXPECT_EQ(client.node.submitted.size(), 1u);
}

TEST(OnTheLeader, Role_ListsTheReplicas) {
  Client client;
  client.node.fake_status.match = {{NodeId(2), Index(9)}, {NodeId(3), Index(8)}};
  EXPECT_EQ(client.call({"ROLE"}),
            "*3\r\n$6\r\nmaster\r\n:9\r\n*2\r\n*3\r\n$3\r\ntwo\r\n$4\r\n7002\r\n$1\r\n9\r\n"
            "*3\r\n$5\r\nthree\r\n$4\r\n7003\r\n$1\r\n8\r\n");
}

TEST(OnTheLeader, Wait_CountsReplicasWithAllWrites) {
  Client client;
  client.node.fake_status.match = {{NodeId(2), Index(9)}, {NodeId(3), Index(9)}};
  EXPECT_EQ(client.call({"WAIT", "2", "100"}), ":2\r\n");
  client.node.fake_status.match = {{NodeId(2), Index(3)}, {NodeId(3), Index(8)}};
  EXPECT_EQ(client.call({"WAIT", "1", "100"}), ":1\r\n") << "a majority of three has them";
  EXPECT_EQ(client.call({"WAIT", "2", "-1"}), "-ERR timeout is negative\r\n");
}

TEST(OnTheLeader, WaitAfterAnUnknownOutcome_CountsNobodyUntilTheNextWrite) {
  Client client;
  client.send("SET a 1\r\n");
  client.complete(
      kv::Reply::error(resp::ErrorCode::kUnknownOutcome, {"it may have been executed"}));
  EXPECT_EQ(client.call({"WAIT", "1", "0"}), ":0\r\n");
  client.send("SET a 1\r\n");
  client.complete(kv::Reply::error("CLUSTERDOWN the command was not executed"));
  EXPECT_EQ(client.call({"WAIT", "1", "0"}), ":0\r\n");
  client.send("SET a 1\r\n");
  client.complete(kv::Reply::ok(), Instant(), {.committed = Instant(std::chrono::seconds(1))});
  EXPECT_EQ(client.call({"WAIT", "1", "0"}), ":1\r\n");
}

TEST(OnTheLeader, OnceWithALocalCommand_IsRefused) {
  Client client;
  EXPECT_EQ(client.call({"ONCE", "1024", "1", "Ping"}),
            "-ERR 'ping' is not allowed in ONCE: it is not a data command\r\n");
  EXPECT_EQ(client.call({"ONCE", "1024", "1", "CLIENT", "ID"}),
            "-ERR 'client' is not allowed in ONCE: it is not a data command\r\n");
  EXPECT_FALSE(client.node.has_requests());
}

TEST(OnTheLeader, KeysOfASlot_AreSubmittedAsReads) {
  Client client;
  EXPECT_EQ(client.call({"CLUSTER", "KEYSLOT", "foo"}), ":12182\r\n");
  EXPECT_EQ(client.call({"CLUSTER", "CountKeysInSlot", "12182"}), "");
  EXPECT_EQ(client.call({"CLUSTER", "GETKEYSINSLOT", "12182", "7"}), "");
  ASSERT_EQ(client.node.submitted.size(), 2u);
  EXPECT_FALSE(client.node.submitted[0].is_write);
  EXPECT_EQ(client.node.submitted[0].args,
            (std::vector<std::string>{"CLUSTER", "CountKeysInSlot", "12182"}));
  EXPECT_EQ(client.node.submitted[1].args,
            (std::vector<std::string>{"CLUSTER", "GETKEYSINSLOT", "12182", "7"}));
}

// Catches a command that is in one table but missing in the other. That crashed the process.
TEST(EveryCommand, WithAnyNumberOfArguments_IsAnsweredOrSubmitted) {
  std::vector<std::vector<std::string>> names;
  for (const kv::Command* spec : all_specs()) {
    const std::string name(spec->name);
    const auto bar = name.find('|');
    names.push_back({name.substr(0, bar)});
    if (bar != std::string::npos) names.back().push_back(name.substr(bar + 1));
  }
  for (const std::vector<std::string>& name : names) {
    for (std::size_t more = 0; more < 5; ++more) {
      std::vector<std::string> args = name;
      args.insert(args.end(), more, "1");
      Client client;
      const std::string reply = client.call(args);
      const bool waits = name.front() == "wait" || name.front() == "waitaof";
      const bool is_silent = client.connection->should_close() || name.back() == "reply" || waits;
      EXPECT_TRUE(!reply.empty() || client.node.has_requests() || is_silent)
          << testing::PrintToString(args);
    }
  }
}

}  // namespace
}  // namespace holdfast::frontend
