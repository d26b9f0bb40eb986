// Tests commands that wait: BLPOP and the like, WAIT, and CLIENT PAUSE.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "frontend/node.hpp"
#include "kv/store/content.hpp"

namespace holdfast::frontend {
namespace {

using kv::Reply;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr Instant kBegin{std::chrono::seconds(5)};
const Reply kElement = Reply::array({Reply::bulk("q"), Reply::bulk("job")});
constexpr const char* kElementText = "*2\r\n$1\r\nq\r\n$3\r\njob\r\n";

// Sends BLPOP, which finds nothing at first.
class WaitingClient : public testing::Test {
 protected:
  WaitingClient() {
    EXPECT_EQ(client_.call({"BLPOP", "q", "0"}), "");
    EXPECT_EQ(client_.complete(Reply::null_array()), "");
    EXPECT_THAT(client_.node.submitted, IsEmpty());
  }
  std::string end_wait(Reply reply) {
    EXPECT_TRUE(client_.connection->end_wait(kBegin, std::move(reply)));
    return client_.receive();
  }

  Client client_;
};

TEST_F(WaitingClient, TriesAgainUntilItFindsSomething) {
  EXPECT_THAT(client_.describe(kBegin), HasSubstr(" flags=b "));
  client_.node.machine.run({"RPUSH", "q", "job"});
  for (int i = 0; i < 2; ++i) {
    client_.connection->try_again(kBegin);
    ASSERT_EQ(client_.node.submitted.size(), 1u);
    EXPECT_TRUE(client_.node.submitted.front().is_write);
    EXPECT_THAT(client_.node.submitted.front().args, ElementsAre("BLPOP", "q", "0"));
    EXPECT_EQ(client_.complete(i == 0 ? Reply::null_array() : kElement),
              i == 0 ? "" : kElementText);
  }
  EXPECT_EQ(client_.node.shared.waiters.size(), 0u);
  EXPECT_FALSE(client_.connection->end_wait(kBegin, Reply::null()));
}

TEST_F(WaitingClient, ListIsEmpty_ReadsAndWritesOnlyIfThatShowsAnElement) {
  for (const bool is_pushed : {false, true}) {
    client_.connection->try_again(kBegin);
    ASSERT_EQ(client_.node.submitted.size(), 1u);
    EXPECT_FALSE(client_.node.submitted.front().is_write);
    if (is_pushed) client_.node.machine.run({"RPUSH", "q", "job"});
    EXPECT_EQ(client_.complete(Reply::integer(is_pushed ? 1 : 0)), "");
  }
  ASSERT_EQ(client_.node.submitted.size(), 1u);
  EXPECT_TRUE(client_.node.submitted.front().is_write);
  EXPECT_EQ(client_.complete(kElement), kElementText);
}

TEST_F(WaitingClient, LaterCommands_RunAfterwards) {
  EXPECT_EQ(client_.send("PING\r\nGET k\r\n"), "");
  EXPECT_THAT(client_.node.submitted, IsEmpty());
  EXPECT_TRUE(client_.connection->wants_read()) << "the node must notice that the client is gone";
  client_.call({"ECHO", std::string(100'000, 'x')});
  EXPECT_FALSE(client_.connection->wants_read());
  EXPECT_EQ(end_wait(Reply::null_array()), "*-1\r\n+PONG\r\n");
  EXPECT_THAT(client_.node.submitted.front().args, ElementsAre("GET", "k"));
}

TEST_F(WaitingClient, TimeoutDuringATry_ElementIsNotLost) {
  client_.node.machine.run({"RPUSH", "q", "job"});
  client_.connection->try_again(kBegin);
  EXPECT_EQ(end_wait(Reply::null_array()), "");
  EXPECT_EQ(client_.complete(kElement), kElementText);
}

TEST_F(WaitingClient, TimeoutDuringATryThatFindsNothing_EndsTheWaiting) {
  client_.connection->try_again(kBegin);
  EXPECT_EQ(end_wait(Reply::error("UNBLOCKED x")), "");
  EXPECT_EQ(client_.complete(Reply::null_array()), "-UNBLOCKED x\r\n");
}

TEST_F(WaitingClient, Gone_GetsNothingMore) {
  client_.send("SET a 1\r\n");
  client_.connection->end_of_input();
  EXPECT_EQ(client_.receive(), "");
  EXPECT_TRUE(client_.connection->should_close());
  EXPECT_EQ(client_.node.shared.waiters.size(), 0u);
  EXPECT_THAT(client_.node.submitted, IsEmpty()) << "SET was behind BLPOP";
}

TEST_F(WaitingClient, GoneDuringATry_CancelsIt) {
  client_.connection->try_again(kBegin);
  client_.connection->end_of_input();
  EXPECT_THAT(client_.node.cancelled, ElementsAre(client_.node.submitted.front().request));
  EXPECT_FALSE(client_.connection->should_close());
  EXPECT_EQ(client_.complete(Reply::null()), "");
  EXPECT_TRUE(client_.connection->should_close());
}

TEST(Waiting, BehindOthers_TriesOnlyWhenItIsItsTurnOrItsTimeIsOver) {
  Client client;
  const std::vector<kv::Awaited> others{{"q", 0, kv::Type::kList, {}, {}}};
  client.node.shared.waiters.add(7, 1, others, Instant::max());
  client.call({"BLPOP", "a", "q", "1.5"});
  EXPECT_THAT(client.node.submitted, IsEmpty());
  EXPECT_EQ(client.node.shared.waiters.next_deadline(),
            Instant() + std::chrono::milliseconds(1500));
  EXPECT_TRUE(client.connection->end_wait(kBegin, Reply::null_array()));
  ASSERT_EQ(client.node.submitted.size(), 1u) << "this node may not know the newest elements";
  EXPECT_EQ(client.complete(Reply::null_array()), "*-1\r\n");
}

// The reply may be recorded already, so it must not wait.
TEST(Waiting, InASession_AlwaysTries) {
  Client client;
  const std::vector<kv::Awaited> others{{"q", 0, kv::Type::kList, {}, {}}};
  client.node.shared.waiters.add(7, 1, others, Instant::max());
  client.call({"ONCE", "1", "1", "BLPOP", "q", "0"});
  EXPECT_EQ(client.node.submitted.size(), 1u);
  EXPECT_EQ(client.complete(Reply::null_array()), "");
  EXPECT_EQ(client.node.shared.waiters.size(), 2u);
}

TEST(Waiting, InATransaction_NeverWaits) {
  Client client;
  client.send("MULTI\r\nBLPOP q 0\r\nEXEC\r\n");
  EXPECT_EQ(client.complete(Reply::array({Reply::null_array()})), "*1\r\n*-1\r\n");
}

TEST(Waiting, EarlierWritesAreAnsweredMeanwhile) {
  Client client;
  client.send("SET a 1\r\nBLPOP q 0\r\n");
  EXPECT_EQ(client.complete(Reply::ok()), "+OK\r\n");
  EXPECT_EQ(client.complete(Reply::null_array()), "");
  EXPECT_EQ(client.node.shared.waiters.size(), 1u);
}

TEST(Wait, ForMoreNodes_LastsUntilTheyHaveTheWrites) {
  Client client;
  client.node.fake_status.match = {{NodeId(2), Index(9)}, {NodeId(3), Index(8)}};
  EXPECT_EQ(client.call({"WAIT", "2", "0"}), "");
  client.node.fake_status.commit_index = Index(12);  // others write as well
  EXPECT_FALSE(client.connection->try_again(kBegin));
  client.node.fake_status.match[NodeId(3)] = Index(9);
  EXPECT_TRUE(client.connection->try_again(kBegin));
  EXPECT_EQ(client.receive(), ":2\r\n");
}

TEST(Wait, TimeIsOver_RepliesWithTheNumberOfNodes) {
  Client client;
  EXPECT_EQ(client.call({"WAIT", "2", "100"}), "");
  EXPECT_TRUE(client.connection->end_wait(kBegin, Reply::null_array()));
  EXPECT_EQ(client.receive(), ":1\r\n");
}

TEST(WaitAof, CountsThisDiskAndTheOthers) {
  Client client;
  client.node.fake_status.durable_index = Index(8);
  EXPECT_EQ(client.call({"WAITAOF", "0", "1", "0"}), "*2\r\n:0\r\n:1\r\n");
  EXPECT_EQ(client.call({"WAITAOF", "1", "1", "0"}), "");
  client.node.fake_status.durable_index = Index(9);
  EXPECT_TRUE(client.connection->try_again(kBegin));
  EXPECT_EQ(client.receive(), "*2\r\n:1\r\n:1\r\n");
}

TEST(ClientUnblock, AsksTheNode) {
  Client client;
  EXPECT_EQ(client.call({"CLIENT", "UNBLOCK", "7"}), ":1\r\n");
  EXPECT_EQ(client.call({"CLIENT", "UNBLOCK", "8", "ERROR"}), ":0\r\n");
  EXPECT_EQ(client.node.unblocked[0].second, Reply::null_array());
  EXPECT_TRUE(client.node.unblocked[1].second.is_error());
  EXPECT_EQ(client.call({"CLIENT", "UNBLOCK", "7", "x"}),
            "-ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR\r\n");
}

TEST(ClientPause, ForWrites_LetsReadsThrough) {
  Client client;
  EXPECT_EQ(client.call({"CLIENT", "PAUSE", "1000", "WRITE"}), "+OK\r\n");
  EXPECT_EQ(client.send("GET a\r\nPING\r\nSET a 1\r\nPING\r\n"), "");
  EXPECT_EQ(client.complete(Reply::null()), "$-1\r\n+PONG\r\n");
  EXPECT_THAT(client.node.submitted, IsEmpty());
  client.connection->wake<PauseGate>(Instant() + std::chrono::milliseconds(1000));
  EXPECT_EQ(client.receive(), "");
  EXPECT_EQ(client.complete(Reply::ok()), "+OK\r\n+PONG\r\n");
}

// As in redis-server 7.0.
TEST(ClientPause, ForWrites_HoldsAllCommandsThatMayChangeOrPublish) {
  const auto is_held = [](const std::vector<std::string>& command) {
    Client client;
    client.node.shared.pause = SharedState::Pause{Instant::max(), true};
    client.call(command);
    EXPECT_EQ(client.node.has_requests(), !client.node.shared.pause->clients.contains(5));
    return !client.node.has_requests();
  };
  EXPECT_TRUE(is_held({"PUBLISH", "news", "hello"}));
  EXPECT_TRUE(is_held({"PFCOUNT", "k"}));
  EXPECT_TRUE(is_held({"EVAL", "return 1", "0"}));
  EXPECT_FALSE(is_held({"EVAL", Client().node.read_script(), "0"}));
  EXPECT_FALSE(is_held({"SCRIPT", "LOAD", "return 1"}));
}

TEST(ClientPause, ForWrites_ErrorsAreSentAtOnce) {
  Client client;
  client.call({"CLIENT", "PAUSE", "1000", "WRITE"});
  EXPECT_THAT(client.call({"SET", "a"}), HasSubstr("wrong number of arguments"));
}

TEST(ClientPause, ForAllCommands_EndsWithUnpause) {
  Client client;
  client.call({"CLIENT", "PAUSE", "1000", "WRITE"});
  EXPECT_EQ(client.call({"CLIENT", "PAUSE", "500"}), "+OK\r\n");
  EXPECT_EQ(client.node.shared.pause->until, Instant() + std::chrono::milliseconds(1000))
      << "a pause never makes an earlier one shorter";
  EXPECT_EQ(client.call({"CLIENT", "UNPAUSE"}), "+OK\r\n");
  EXPECT_EQ(client.call({"PING"}), "+PONG\r\n");
  client.call({"CLIENT", "PAUSE", "1000"});
  EXPECT_EQ(client.call({"CLIENT", "PAUSE", "1", "WRITE"}), "");
  EXPECT_THAT(client.describe(Instant()), HasSubstr(" flags=b "));
}

}  // namespace
}  // namespace holdfast::frontend
