// Tests each component of a node in isolation. The simulator and tests/scenarios test them
// together.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/audit/audit.hpp"
#include "node/empty_node.hpp"
#include "node/lifecycle/cluster_founder.hpp"
#include "node/pops/pops.hpp"
#include "node/services.hpp"

namespace holdfast::node {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;
using testing::HasSubstr;

struct FirstNode : EmptyNode {
  using EmptyNode::EmptyNode;
  std::uint64_t cluster() const { return context.raft().membership().cluster; }
  void meet(const FirstNode& other) {
    const wire::Hello hello = other.identity.hello_to(options.id);
    ASSERT_EQ(identity.objection_to(hello, nullptr), std::nullopt);
    context.peers.add(hello);
    environment.connected = other.options.id;
  }

  Shutdown shutdown{context, clients};
  Identity identity{context, shutdown, start};
  ClusterFounder birth{context, identity, start};
};

// Records what the node sends to a client. If `reads` is false, the client's socket acts as full.
struct RecordingStream final : ClientStream {
  bool send(std::string bytes) override {
    sent += bytes;
    return reads;
  }
  void set_reading(bool /*reads*/) override {}
  void read_arrived() override {}
  void end() override {}
  void abort() override {}

  std::string sent;
  bool reads = true;
};

TEST(ClusterFounder, NodeIsMissing_WaitsAndSaysSoOnce) {
  FirstNode node(1, 2);
  node.birth.maybe_begin_cluster();
  node.birth.maybe_begin_cluster();
  EXPECT_EQ(node.cluster(), 0U);
  EXPECT_THAT(node.environment.lines, ElementsAre(HasSubstr("Missing: 2 at node2:7000")));
}

TEST(ClusterFounder, AllNodesAreConnected_OnlyTheFirstBegins) {
  FirstNode one(1, 2);
  FirstNode two(2, 2);
  one.meet(two);
  two.meet(one);
  one.birth.maybe_begin_cluster();
  two.birth.maybe_begin_cluster();
  EXPECT_NE(one.cluster(), 0U);
  EXPECT_EQ(two.cluster(), 0U);
}

TEST(ClusterFounder, SingleNodeThatMayHaveHadMembers_GivesThemTimeToConnect) {
  FirstNode node;
  node.options.id_is_given = true;
  node.birth.maybe_begin_cluster();
  EXPECT_EQ(node.cluster(), 0U);
  ASSERT_EQ(node.birth.next_deadline(), node.environment.time + kTimeForMembersToConnect);
  node.environment.time = node.birth.next_deadline();
  node.birth.maybe_begin_cluster();
  EXPECT_NE(node.cluster(), 0U);
}

TEST(Identity, ClusterExpectsAnotherFolder_NodeEndsToJoinAgain) {
  FirstNode one(1, 2);
  const FirstNode two(2, 2);
  one.meet(two);
  one.birth.maybe_begin_cluster();
  wire::Hello hello = one.identity.hello_to(NodeId(2));
  ++hello.receiver_directory;

  FirstNode replaced(2, 2);
  EXPECT_NE(replaced.identity.objection_to(hello, nullptr), std::nullopt);
  replaced.identity.end_if_excluded();
  EXPECT_EQ(replaced.context.exit, Exit::kFailed);
  const Rejoin rejoin = replaced.identity.rejoin().value_or(Rejoin());
  EXPECT_THAT(rejoin.members, ElementsAre(one.start.client_address));
  EXPECT_FALSE(rejoin.sets_data_aside);
}

TEST(Identity, RulesInForceAreUnknown_NodeEndsForGood) {
  FirstNode node;
  EXPECT_FALSE(node.identity.end_if_unfit());
  node.options.replica.rules = node.context.rules() - 1;
  EXPECT_TRUE(node.identity.end_if_unfit());
  EXPECT_EQ(node.context.exit, Exit::kFailed);
  EXPECT_FALSE(node.identity.rejoin().has_value());
}

TEST(Shutdown, RequestedWithoutClients_EndsAtTheEndOfTheTurn) {
  FirstNode node;
  node.shutdown.request();
  EXPECT_FALSE(node.shutdown.has_begun());
  node.shutdown.end_turn();
  EXPECT_FALSE(node.environment.accepts_clients);
  EXPECT_EQ(node.context.exit, Exit::kClean);
}

TEST(Shutdown, ClientDoesNotRead_EndsAtTheDeadline) {
  RecordingStream stream;
  stream.reads = false;
  FirstNode node;
  const Instant now = node.environment.time;
  node.clients.accept(now, "a:1", stream)->received(now, "PING\r\n");
  node.clients.flush(now);
  node.shutdown.stop("test");
  node.shutdown.end_turn();
  EXPECT_EQ(node.context.exit, std::nullopt);
  ASSERT_EQ(node.shutdown.next_deadline(), now + seconds(3));
  node.environment.time = now + seconds(3);
  node.shutdown.end_turn();
  EXPECT_EQ(node.context.exit, Exit::kClean);
}

TEST(Shutdown, AskedTwiceAfterAnError_KeepsTheError) {
  FirstNode node;
  node.shutdown.stop("first");
  node.context.end(Exit::kDiskFailed);
  node.shutdown.stop("second");
  EXPECT_EQ(node.context.exit, Exit::kDiskFailed);
}

TEST(Delivery, NoLeaderForTooLong_WaitingClientGetsAnError) {
  RecordingStream stream;
  EmptyNode node;
  Delivery delivery(node.context, node.fake.shared, node.clients);
  const Instant now = node.environment.time;
  node.clients.accept(now, "a:1", stream)->received(now, "BLPOP k 0\r\n");
  replica::Output output;
  output.completions.push_back({{1, node.fake.submitted.at(0).request}, kv::Reply::null_array()});
  delivery.tell_clients(output);
  delivery.link_changed(false);
  ASSERT_EQ(delivery.next_deadline(), now + node.options.replica.request_timeout);
  node.environment.time = delivery.next_deadline();
  delivery.serve_waiting_clients();
  node.clients.flush(node.environment.time);
  EXPECT_THAT(stream.sent, testing::StartsWith("-CLUSTERDOWN "));
}

TEST(Services, RequestsOfOperators_AreRefusedWithoutLeadershipOrTheOption) {
  FirstNode node;
  Delivery delivery(node.context, node.fake.shared, node.clients);
  Channels channels(node.context, 1);
  Questions questions(node.context, channels);
  CrossNodeClients cross_node(node.context, questions, node.fake.shared, node.settings,
                              node.fake.services);
  HealthCollector health(node.context, node.shutdown, node.settings, node.fake.services);
  Shards shards(node.context, node.clients, node.fake.shared, channels, questions, node.start);
  Pops pops(node.context, channels, node.fake.shared.pops,
            {shards.links(), shards.calls(), shards.router()}, 1);
  Services services(node.context, node.clients, delivery, node.shutdown, cross_node, health, shards,
                    pops.settler(), node.start);
  EXPECT_TRUE(services.transfer_leadership(NodeId()).is_error());
  EXPECT_TRUE(services.cut_peers({}).is_error());
  node.options.enable_fault_injection = true;
  EXPECT_EQ(services.cut_peers({}), kv::Reply::ok());
}

TEST(Audit, ManyWrongPasswords_AHundredAreLoggedInAMinute) {
  EmptyNode node;
  Audit audit(node.context);
  for (int i = 0; i < 150; ++i) audit.report_wrong_password("a:1", "ann");
  ASSERT_EQ(node.environment.lines.size(), 100U);
  EXPECT_THAT(node.environment.lines.back(), HasSubstr("further ones"));
  node.environment.time += seconds(60);
  audit.report_wrong_password("a:1", "ann");
  EXPECT_EQ(node.environment.lines.size(), 101U);
}

}  // namespace
}  // namespace holdfast::node
