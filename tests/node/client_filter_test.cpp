// The filters of CLIENT LIST and CLIENT KILL. The expected results are those of Valkey 9.1.
#include <gtest/gtest.h>

#include "frontend/node.hpp"

namespace holdfast::node {
namespace {

// Runs CLIENT KILL with `filter` and SKIPME NO. The calling client is closed if the filter matches
// it, which is how the tests observe a match.
std::string kill_myself(const std::string& filter) {
  frontend::Client client;
  client.node.lose_peers();
  client.connection->set_local_address("node:1");
  client.send(
      "CLIENT SETNAME me\r\nCLIENT SETINFO lib-name lib\r\nCLIENT SETINFO lib-ver 1\r\n"
      "SELECT 3\r\nCLIENT NO-EVICT on\r\nREADONLY\r\nCLIENT CAPA redirect\r\n");
  const std::string reply = client.send("CLIENT KILL SKIPME no " + filter + "\r\n");
  if (reply.starts_with('-')) return reply.substr(0, reply.size() - 2);
  return client.connection->should_close() ? "matches" : "differs";
}

TEST(ClientFilters, EachFilterAndItsNegation_SelectOppositeClients) {
  for (const std::string filter :
       {"ID 4 5 6", "TYPE normal", "ADDR client:9", "LADDR node:1", "USER default", "NAME me",
        "FLAGS er", "LIB-NAME lib", "LIB-VER 1", "DB 3", "CAPA r", "IP client"}) {
    EXPECT_EQ(kill_myself(filter), "matches") << filter;
    EXPECT_EQ(kill_myself("NOT-" + filter), "differs") << filter;
  }
  for (const std::string filter :
       {"ID 4 6", "TYPE pubsub", "TYPE primary", "ADDR client:1", "LADDR node:2", "NAME m",
        "FLAGS eP", "FLAGS N", "LIB-NAME 1", "LIB-VER lib", "DB 0", "IP clien"}) {
    EXPECT_EQ(kill_myself(filter), "differs") << filter;
    EXPECT_EQ(kill_myself("NOT-" + filter), "matches") << filter;
  }
}

TEST(ClientFilters, SeveralOrMalformed_AreAnsweredAsByValkey) {
  for (const auto& [filter, result] : std::vector<std::pair<std::string, std::string>>{
           {"ID 5 6 NAME me DB 3", "matches"},
           {"NAME me DB 2", "differs"},
           {"NAME other NAME me", "matches"},
           {"ID 5 ID 6", "matches"},
           {"IDLE 1", "differs"},
           {"ID 0", "-ERR client-id should be greater than 0"},
           {"ID 5 x", "-ERR syntax error"},
           {"NOT-IDLE 1", "-ERR syntax error"},
           {"NOT-DB 16", "-ERR NOT-DB number should be between 0 and 15"},
           {"FLAGS q", "-ERR Unknown flags found in the provided filter: q"},
           {"NOT-USER nobody", "-ERR No such user 'nobody'"}}) {
    EXPECT_EQ(kill_myself(filter), result) << filter;
  }
}

}  // namespace
}  // namespace holdfast::node
