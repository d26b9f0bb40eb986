// Tests how a connection finds out whether the client of a search is gone.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "frontend/node.hpp"

namespace holdfast::frontend {
namespace {

class ClosedSearcher : public testing::Test {
 protected:
  ClosedSearcher() { client.node.machine.raise_rules(); }

  // Returns what the client receives when it closes its side at `now`.
  std::string close(Instant now = {}) {
    client.connection->suspect_departure();
    client.connection->end_of_input();
    client.connection->end_turn(now);
    return client.receive();
  }
  std::string delay_search() {
    client.connection->note_delayed_search({});
    return client.receive();
  }

  static constexpr Instant kLater = Instant() + std::chrono::seconds(1);
  Client client;
};

TEST_F(ClosedSearcher, SearchDoesNotWait_ErrorIsUnchanged) {
  client.send("FT.SEARCH i *\r\n");
  EXPECT_EQ(close(), "");
  client.connection->end_turn(kLater);
  EXPECT_EQ(client.receive(), "");
  EXPECT_EQ(client.complete(kv::Reply::error("ERR no")), "-ERR no\r\n");
}

TEST_F(ClosedSearcher, SearchWaitsForAThread_FirstByteIsSentAheadOnce) {
  client.send("FT.SEARCH i *\r\nFT.SEARCH i *\r\n");
  EXPECT_EQ(delay_search(), "");
  EXPECT_EQ(close(), "*");
  EXPECT_EQ(delay_search(), "");
  EXPECT_EQ(client.complete({kv::Reply::Encoded{"*1\r\n:0\r\n"}}), "1\r\n:0\r\n");
  EXPECT_EQ(client.complete(kv::Reply::error("ERR no")), "-ERR no\r\n");
  EXPECT_FALSE(client.node.has_cancelled_searches);
}

TEST_F(ClosedSearcher, SearchFailsAfterTheProbe_ErrorIsTheOnlyItem) {
  client.send("HELLO 3\r\nFT.SEARCH i *\r\n");
  EXPECT_EQ(close(kLater), "%");
  EXPECT_EQ(client.complete(kv::Reply::error("ERR no")), "1\r\n+error\r\n-ERR no\r\n");
}

TEST_F(ClosedSearcher, CursorIsBeingOpened_ProbeBeginsAnArray) {
  client.send("HELLO 3\r\nFT.AGGREGATE i * WITHCURSOR\r\n");
  EXPECT_EQ(close(kLater), "*");
  EXPECT_EQ(client.complete(kv::Reply::error("ERR no")), "1\r\n-ERR no\r\n");
}

TEST_F(ClosedSearcher, OtherReplyComesFirst_GetsNoProbe) {
  client.send("GET k\r\nFT.SEARCH i *\r\n");
  EXPECT_EQ(close(kLater), "");
}

TEST_F(ClosedSearcher, SocketIsGone_SearchesAreCancelledButWritesExecuted) {
  client.send("FT.SEARCH i *\r\nSET k v\r\nFT.SEARCH i *\r\n");
  client.connection->disconnect();
  EXPECT_TRUE(client.node.has_cancelled_searches);
  client.complete(kv::Reply::error("ERR cancelled"));
  ASSERT_EQ(client.node.submitted.size(), 1U);
  EXPECT_TRUE(client.node.submitted[0].is_write);
  client.complete(kv::Reply::ok());
  EXPECT_FALSE(client.node.has_requests());
}

}  // namespace
}  // namespace holdfast::frontend
