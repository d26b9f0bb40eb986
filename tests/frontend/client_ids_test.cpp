#include "frontend/core/client_ids.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "frontend/node.hpp"

namespace holdfast::frontend {
namespace {

constexpr std::uint64_t kFirstClientOfNode2 = (std::uint64_t{1} << 32) + 1;

TEST(ClientId, OfTheFirstNode_BeginsWithOneAndAgainAtItsEnd) {
  const Client client;
  EXPECT_EQ(next_client_id(0, client.node.services, client.settings), 1U);
  EXPECT_EQ(next_client_id(1, client.node.services, client.settings), 2U);
  EXPECT_EQ(next_client_id(kClientNumberMax, client.node.services, client.settings), 1U);
}

TEST(ClientId, HighestOfAStore_IsExactAsADouble) {
  Client client, data;
  client.settings.node = NodeId(kNodeIdMax);
  client.settings.shard = kShardsMax;
  const DataPort port{data.settings, data.node.services};
  client.node.services.data = &port;
  EXPECT_LT(next_client_id(kClientNumberMax - 1, client.node.services, client.settings),
            std::uint64_t{1} << 53);
}

TEST(ClientId, ThatNoOtherMemberGivesOut_NamesNoNode) {
  const Client client;
  const auto node_of = [&](std::uint64_t id) {
    return other_node_of_client(id, client.node.services, client.settings);
  };
  EXPECT_EQ(node_of(kFirstClientOfNode2), NodeId(2));
  for (const std::uint64_t id : {std::uint64_t{0}, std::uint64_t{99}, std::uint64_t{1} << 40,
                                 std::uint64_t{1} << 48, kFirstFarClient, UINT64_MAX}) {
    EXPECT_EQ(node_of(id), NodeId()) << id;
  }
}

TEST(ClientId, OfAFarClient_IsNoConnection) {
  Client client;
  client.node.connected.insert(kFirstFarClient);
  const std::string id = std::to_string(kFirstFarClient);
  EXPECT_EQ(client.call({"CLIENT", "TRACKING", "ON", "REDIRECT", id}),
            "-ERR The client ID you want redirect to does not exist\r\n");
  EXPECT_EQ(client.call({"CLIENT", "UNBLOCK", id}), ":0\r\n");
  EXPECT_TRUE(client.node.unblocked.empty());
}

TEST(ClientId, OfANodeThatIsDown_IsRefusedBeforeAnyClientIsKilled) {
  Client client;
  client.node.states[NodeId(2)] = {.is_up = false};
  client.node.states[NodeId(3)] = {.is_up = true};
  EXPECT_THAT(client.call({"CLIENT", "KILL", "ID", "7", std::to_string(kFirstClientOfNode2)}),
              testing::StartsWith("-ERR the client ID belongs to node 2, "));
  EXPECT_EQ(client.node.kills, 0U);
}

}  // namespace
}  // namespace holdfast::frontend
