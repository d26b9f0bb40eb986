// Tests what a connection sends without being asked: messages of channels, and those for the
// client's own cache.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>

#include "frontend/node.hpp"

namespace holdfast::frontend {
namespace {

using kv::Reply;
using testing::HasSubstr;
using testing::StartsWith;

constexpr Instant kNow = Instant(std::chrono::seconds(100));

void push(Client& client, std::string_view text, Instant now = kNow) {
  const std::array<std::string_view, 3> parts{"message", "news", text};
  Push message(parts);
  client.connection->messenger().push(now, message);
}

std::string message(const std::string& text, char type = '*') {
  return type + ("3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$" + std::to_string(text.size())) + "\r\n" +
         text + "\r\n";
}

// Sends the command, and answers the read with which a subscription begins.
std::string subscribe(Client& client, const std::vector<std::string>& command) {
  EXPECT_EQ(client.call(command), "");
  EXPECT_FALSE(client.node.submitted.front().is_write);
  return client.complete(Reply::integer(0));
}

TEST(Subscribe, IsConfirmedForEachName) {
  Client client;
  EXPECT_EQ(subscribe(client, {"SUBSCRIBE", "a", "b"}),
            "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n*3\r\n$9\r\nsubscribe\r\n$1\r\nb\r\n:2\r\n");
  EXPECT_EQ(subscribe(client, {"PSUBSCRIBE", "a*"}),
            "*3\r\n$10\r\npsubscribe\r\n$2\r\na*\r\n:3\r\n");
  EXPECT_EQ(subscribe(client, {"SSUBSCRIBE", "a"}), "*3\r\n$10\r\nssubscribe\r\n$1\r\na\r\n:1\r\n");
  EXPECT_THAT(client.describe(kNow), HasSubstr(" flags=P db=0 sub=2 psub=1 ssub=1 "));
  EXPECT_EQ(client.call({"UNSUBSCRIBE"}),
            "*3\r\n$11\r\nunsubscribe\r\n$1\r\na\r\n:2\r\n"
            "*3\r\n$11\r\nunsubscribe\r\n$1\r\nb\r\n:1\r\n");
  EXPECT_EQ(client.call({"UNSUBSCRIBE"}), "*3\r\n$11\r\nunsubscribe\r\n$-1\r\n:1\r\n");
  EXPECT_EQ(client.call({"PUNSUBSCRIBE", "x"}), "*3\r\n$12\r\npunsubscribe\r\n$1\r\nx\r\n:1\r\n");
}

// Otherwise the client would count on messages that never come.
TEST(Subscribe, NodeCannotReadTheNewestState_IsAnError) {
  Client client;
  client.call({"SUBSCRIBE", "a"});
  EXPECT_EQ(client.complete(Reply::error("CLUSTERDOWN no majority")),
            "-CLUSTERDOWN no majority\r\n");
  EXPECT_TRUE(client.node.shared.subscriptions.empty());
  EXPECT_EQ(client.call({"PING"}), "+PONG\r\n");
}

TEST(Subscribe, InResp2_OnlySomeCommandsAreAllowed) {
  Client client;
  EXPECT_EQ(client.send("SUBSCRIBE news\r\nGET k\r\nCONFIG GET save\r\nPING\r\nPING x\r\n"), "");
  EXPECT_EQ(client.node.submitted.size(), 1u)
      << "GET waits until it is known whether it is allowed";
  const std::string end =
      ": only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
      "context\r\n";
  EXPECT_EQ(client.complete(Reply::integer(0)),
            "*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n-ERR Can't execute 'get'" + end +
                "-ERR Can't execute 'config|get'" + end +
                "*2\r\n$4\r\npong\r\n$0\r\n\r\n*2\r\n$4\r\npong\r\n$1\r\nx\r\n");
  EXPECT_EQ(client.call({"RESET"}), "+RESET\r\n");
  EXPECT_EQ(client.call({"PING"}), "+PONG\r\n");
  EXPECT_TRUE(client.node.shared.subscriptions.empty());
}

TEST(Subscribe, InResp3_AllCommandsAreAllowedAndMessagesArePushes) {
  Client client;
  client.call({"HELLO", "3"});
  EXPECT_THAT(subscribe(client, {"SUBSCRIBE", "news"}), StartsWith(">3\r\n$9\r\nsubscribe\r\n"));
  client.call({"GET", "k"});
  push(client, "one");
  EXPECT_EQ(client.complete(Reply::bulk("v")), message("one", '>') + "$1\r\nv\r\n");
}

// Kills: a message that is queued behind a later reply, only because that one is complete first.
TEST(Subscribe, LocalRepliesAndRefusalsBehindARead_DoNotDelayAMessage) {
  Client client;
  client.call({"HELLO", "3"});
  client.send("GET k\r\nPING\r\nGET l\r\n");
  client.connection->complete(kNow, client.node.submitted.back().request, Reply::error("TRYAGAIN"));
  push(client, "one");
  EXPECT_EQ(client.complete(Reply::bulk("v")),
            message("one", '>') + "$1\r\nv\r\n+PONG\r\n-TRYAGAIN\r\n");
}

TEST(Subscribe, ConnectionEnds_LeavesNothingBehind) {
  Client client;
  subscribe(client, {"SUBSCRIBE", "news"});
  client.connection.reset();
  EXPECT_TRUE(client.node.shared.subscriptions.empty());
}

TEST(Publish, RepliesWithTheReceiversAtThisNode) {
  Client client;
  client.node.shared.subscriptions.add(7, Subscriptions::Kind::kChannel, "news");
  client.node.shared.subscriptions.add(8, Subscriptions::Kind::kPattern, "n*");
  client.call({"PUBLISH", "news", "hello"});
  const Reply receivers{Reply::Receivers{"news", false}};
  EXPECT_EQ(client.complete(receivers), ":2\r\n");
  client.send("MULTI\r\nPUBLISH news hello\r\nEXEC\r\n");
  EXPECT_EQ(client.complete(Reply::array({receivers})), "*1\r\n:2\r\n");
}

TEST(SlowSubscriber, AboveTheLimit_IsClosed) {
  Client client;
  client.settings.output_limits.subscriber.bytes_max = 1000;
  subscribe(client, {"SUBSCRIBE", "news"});
  push(client, std::string(2000, 'x'));
  client.connection->end_turn(kNow);
  const std::string being_sent = client.connection->take_output().joined();
  push(client, std::string(2000, 'x'));
  client.connection->end_turn(kNow);
  EXPECT_FALSE(client.connection->overflowed()) << "it has had no time to read";
  push(client, "x");
  EXPECT_TRUE(client.connection->overflowed());
  EXPECT_EQ(client.node.closed_clients, std::vector<std::string>{"client:9"});
}

TEST(SlowSubscriber, TooLongAboveTheLowerLimit_IsClosed) {
  Client client;
  client.settings.output_limits.subscriber.bytes_slow = 500;
  subscribe(client, {"SUBSCRIBE", "news"});
  push(client, std::string(600, 'x'));
  push(client, "x", kNow + std::chrono::seconds(59));
  EXPECT_FALSE(client.connection->overflowed());
  client.receive();
  push(client, std::string(600, 'x'), kNow + std::chrono::seconds(61));
  EXPECT_FALSE(client.connection->overflowed()) << "it has read everything in between";
  push(client, "x", kNow + std::chrono::seconds(121));
  EXPECT_TRUE(client.connection->overflowed());
}

class TrackingClient : public testing::Test {
 protected:
  TrackingClient() { client_.call({"HELLO", "3"}); }

  void track(std::vector<std::string> options = {}) {
    options.insert(options.begin(), {"CLIENT", "TRACKING", "ON"});
    EXPECT_EQ(client_.call(options), "+OK\r\n");
  }
  std::string get(const std::string& key) {
    client_.call({"GET", key});
    return client_.complete(Reply::bulk("v"));
  }
  bool is_remembered(const std::string& key) {
    return client_.node.shared.tracking.take_readers(key).contains(5);
  }

  Client client_;
};

TEST_F(TrackingClient, ReadKeys_AreRememberedWhenTheReplyIsThere) {
  track();
  client_.call({"MGET", "a", "b"});
  EXPECT_FALSE(is_remembered("a")) << "a change before the reply is part of it";
  client_.complete(Reply::array({Reply::null(), Reply::null()}));
  EXPECT_TRUE(is_remembered("a") && is_remembered("b"));
  client_.call({"SET", "c", "1"});
  client_.complete(Reply::ok());
  EXPECT_FALSE(is_remembered("c"));
  client_.send("MULTI\r\nGET d\r\nSET e 1\r\nEXEC\r\n");
  client_.complete(Reply::array({Reply::null(), Reply::ok()}));
  EXPECT_TRUE(is_remembered("d"));
  EXPECT_FALSE(is_remembered("e"));
}

TEST_F(TrackingClient, OptInAndOptOut_CachingIsAboutTheNextCommandOnly) {
  track({"OPTIN"});
  get("a");
  EXPECT_FALSE(is_remembered("a"));
  EXPECT_EQ(client_.call({"CLIENT", "CACHING", "YES"}), "+OK\r\n");
  get("a");
  EXPECT_TRUE(is_remembered("a"));
  get("b");
  EXPECT_FALSE(is_remembered("b"));
  client_.call({"CLIENT", "TRACKING", "OFF"});
  track({"OPTOUT"});
  client_.call({"CLIENT", "CACHING", "NO"});
  get("a");
  EXPECT_FALSE(is_remembered("a"));
  get("a");
  EXPECT_TRUE(is_remembered("a"));
}

// Kills: an invalidation that overtakes an older reply, whose value the client then keeps for ever.
TEST_F(TrackingClient, Invalidation_ComesAfterTheRepliesThatAreComplete) {
  client_.settings.output_bytes_pause = 1;  // the second reply waits until the first one is sent
  track();
  client_.send("GET a\r\nGET b\r\n");
  for (const char* value : {"1", "2"}) {
    const auto request = client_.node.submitted.front().request;
    client_.node.submitted.pop_front();
    client_.connection->complete(kNow, request, Reply::bulk(value));
  }
  client_.connection->messenger().invalidate(kNow, std::array<std::string_view, 2>{"a", "b"},
                                             false);
  EXPECT_EQ(client_.receive(),
            "$1\r\n1\r\n$1\r\n2\r\n>2\r\n$10\r\ninvalidate\r\n*2\r\n$1\r\na\r\n$1\r\nb\r\n");
  client_.connection->messenger().invalidate(kNow, {}, false);
  EXPECT_EQ(client_.receive(), ">2\r\n$10\r\ninvalidate\r\n_\r\n");
}

TEST_F(TrackingClient, Script_OnlyTheKeysThatItHasReadAreRemembered) {
  track();
  client_.call({"EVAL", "return redis.call('get', 'b')", "1", "a"});
  client_.connection->complete(
      kNow, {{5, client_.node.submitted.front().request}, Reply::null(), {}, {"b"}});
  EXPECT_FALSE(is_remembered("a"));
  EXPECT_TRUE(is_remembered("b"));
}

// The texts are those of redis-server 7.0.
TEST_F(TrackingClient, OptionsThatDoNotFit_AreRefused) {
  const auto error = [&](const std::string& options) {
    return client_.send("CLIENT TRACKING ON " + options + "\r\n");
  };
  EXPECT_EQ(error("PREFIX a"), "-ERR PREFIX option requires BCAST mode to be enabled\r\n");
  EXPECT_THAT(error("BCAST PREFIX a PREFIX ab"),
              StartsWith("-ERR Prefix 'a' overlaps with another provided prefix 'ab'."));
  EXPECT_THAT(error("REDIRECT 99"), StartsWith("-ERR The client ID you want redirect to"));
  EXPECT_THAT(error("OPTIN OPTOUT"), StartsWith("-ERR You can't specify both OPTIN"));
  EXPECT_EQ(error("nonsense"), "-ERR syntax error\r\n");
  track({"BCAST", "PREFIX", "a"});
  EXPECT_THAT(error("BCAST PREFIX ab"),
              StartsWith("-ERR Prefix 'ab' overlaps with an existing prefix 'a'."));
  EXPECT_THAT(error(""), StartsWith("-ERR You can't switch BCAST mode on/off before"));
  EXPECT_EQ(client_.call({"CLIENT", "TRACKINGINFO"}),
            "%3\r\n$5\r\nflags\r\n~2\r\n$2\r\non\r\n$5\r\nbcast\r\n$8\r\nredirect\r\n:0\r\n"
            "$8\r\nprefixes\r\n*1\r\n$1\r\na\r\n");
}

TEST(Redirected, ToAResp2Subscriber_InvalidationsAreMessages) {
  Client client;
  const std::array<std::string_view, 1> keys{"k"};
  client.connection->messenger().invalidate(kNow, keys, true);
  EXPECT_EQ(client.receive(), "") << "it could not tell the message from a reply";
  subscribe(client, {"SUBSCRIBE", "__redis__:invalidate"});
  client.connection->messenger().invalidate(kNow, keys, true);
  EXPECT_EQ(client.receive(),
            "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n*1\r\n$1\r\nk\r\n");
}

TEST(KeyEventSetting, IsWrittenToTheLog) {
  Client client;
  client.node.fake_status.key_events = "AKE";
  EXPECT_THAT(client.call({"CONFIG", "GET", "notify-keyspace-events"}), HasSubstr("$3\r\nAKE\r\n"));
  EXPECT_THAT(client.call({"CONFIG", "SET", "notify-keyspace-events", "Q"}),
              HasSubstr("Invalid event class character"));
  EXPECT_EQ(client.call({"CONFIG", "SET", "notify-keyspace-events", "Kx"}), "");
  EXPECT_TRUE(client.node.submitted.front().is_write);
  EXPECT_EQ(client.complete(Reply::ok()), "+OK\r\n");
}

}  // namespace
}  // namespace holdfast::frontend
