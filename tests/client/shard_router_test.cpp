#include "client/shard_router.hpp"

#include <gtest/gtest.h>

namespace holdfast::client::router_test {
namespace {

resp::Value word(std::string text) {
  return {resp::Value::Bulk{std::move(text)}};
}

resp::Value row(std::vector<resp::Value> items) {
  return {resp::Value::Array{std::move(items)}};
}

// Describes one shard as the reply to SHARD does. `number` is also its cluster id. Shard 2 owns all
// slots.
resp::Value shard_at(const std::string& number, const std::string& host) {
  const resp::Value node = row({word("id"), word("1"), word("client_address"), word(host + ":1")});
  return row({word("shard"), word(number), word("cluster"), word(number), word("nodes"),
              row({node}), word("slots"),
              number == "2" ? row({word("0"), word("16383")}) : row({})});
}

TEST(ShardRouter, AllKnownNodesOfAShardAreReplaced_TheWaitingCommandReachesTheNewOnes) {
  ShardRouter router({Address::parse("home:1").value()}, {});
  std::map<std::uint64_t, std::string> hosts;  // the host of each connection, by router.link()
  std::string listed = "old";
  Instant now;
  const auto answer = [&](const std::string& command) {
    const std::string& host = hosts.at(router.link());
    if (command == "RAFT") return word(host == "home" ? "1/1" : "2/2");
    return command == "SHARD" ? row({shard_at("1", "home"), shard_at("2", listed)}) : word(host);
  };
  ClerkCore::Action action = router.start(now, ClerkCore::Kind::kRead, {"GET", "key"});
  while (!std::holds_alternative<ClerkCore::Done>(action)) {
    if (const auto* connect = std::get_if<ClerkCore::Connect>(&action)) {
      hosts[router.link()] = connect->address.host;
      const bool is_gone = connect->address.host == "old";
      if (is_gone) listed = "new";
      action = is_gone ? router.disconnected(now, "refused") : router.connected(now);
    } else if (const auto* send = std::get_if<ClerkCore::Send>(&action)) {
      action = router.received(now, answer(send->args[0]));
    } else {
      now = std::get<ClerkCore::Pause>(action).until;
      action = router.timed_out(now);
    }
  }
  const ClerkResult& result = std::get<ClerkCore::Done>(action).result;
  ASSERT_TRUE(result.has_value()) << result.error().text;
  EXPECT_EQ(text_in(*result), "new");
}

TEST(ShardRouter, RedirectToAShardThatWasRemoved_TheMapDecides) {
  Route route;
  route.map = ShardMap::of(row({shard_at("1", "home"), shard_at("2", "owner")}));
  route.slot = 5;
  route.redirected_to = ShardId(1);
  EXPECT_EQ(route.shard(), route.map.find(ShardId(1)));
  route.redirected_to = ShardId(3);
  EXPECT_EQ(route.shard(), route.map.find(ShardId(2)));
}

}  // namespace
}  // namespace holdfast::client::router_test
