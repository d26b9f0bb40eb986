#include "client/clerk_core.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/version.hpp"

namespace holdfast::client {
namespace {

using namespace std::chrono_literals;
using Action = ClerkCore::Action;
using Kind = ClerkCore::Kind;
using resp::Value;

const std::vector<Address> kNodes{{"n", 1}, {"n", 2}, {"n", 3}};
const std::vector<std::string> kAppend{"APPEND", "k", "x"};

std::string join(const std::vector<std::string>& words) {
  std::string text;
  for (const auto& word : words) text += (text.empty() ? "" : " ") + word;
  return text;
}

Value error(std::string text) {
  return {Value::Error{std::move(text)}};
}

Value integer(std::int64_t n) {
  return {n};
}

// Drives a ClerkCore. Each step returns the next action as a short text: "connect 2", "send GET k",
// "pause", "done" or "failed: …".
class Script : public testing::Test {
 protected:
  explicit Script(ClerkOptions options = {}) : core(kNodes, options) {}

  std::string start(Kind kind, std::vector<std::string> args) {
    return describe(core.start(now, kind, std::move(args)));
  }
  // The node answers the question for its cluster.
  std::string connected(Value cluster = {Value::Bulk{"a1"}}) {
    EXPECT_EQ(describe(core.connected(now)), "send RAFT ID");
    return received(std::move(cluster));
  }
  std::string disconnected() { return describe(core.disconnected(now, "broken")); }
  std::string received(Value reply) { return describe(core.received(now, std::move(reply))); }
  std::string timed_out() {
    now = until;
    return describe(core.timed_out(now));
  }

  // Runs all steps before the command itself is sent, and returns the action that sends it.
  std::string reach_send(Kind kind, const std::vector<std::string>& args) {
    start(kind, args);
    connected();
    std::string step = received({Value::Array{}});  // CLUSTER SLOTS
    if (step == "send SESSION OPEN") step = received(integer(1024));
    return step;
  }

  ClerkError::Kind failure() const { return result->error().kind; }

  Instant now{1s};
  Instant until;
  ClerkCore core;
  std::optional<ClerkResult> result;

 private:
  std::string describe(Action action) {
    if (const auto* connect = std::get_if<ClerkCore::Connect>(&action)) {
      until = connect->until;
      return "connect " + std::to_string(connect->address.port);
    }
    if (const auto* send = std::get_if<ClerkCore::Send>(&action)) {
      until = send->until;
      return "send " + join(send->args);
    }
    if (const auto* pause = std::get_if<ClerkCore::Pause>(&action)) {
      until = pause->until;
      return "pause";
    }
    result = std::get<ClerkCore::Done>(action).result;
    return *result ? "done" : "failed: " + result->error().text;
  }
};

class Clerk : public Script {};

std::string other_than(const std::string& connect) {
  const int port = connect.back() - '0';
  return "connect " + std::to_string(port % 3 + 1);
}

TEST_F(Clerk, FirstWrite_FindsTheLeaderAndOpensASession) {
  start(Kind::kWrite, kAppend);
  EXPECT_EQ(connected(), "send CLUSTER SLOTS");
  EXPECT_EQ(received({Value::Array{}}), "send SESSION OPEN");
  EXPECT_EQ(received(integer(1024)), "send ONCE 1024 1 ACK 1 APPEND k x");
  EXPECT_EQ(received(integer(1)), "done");
  EXPECT_EQ((*result)->value, Value{integer(1)}.value);
}

TEST_F(Clerk, NextWrite_IsSentWithTheNextNumber) {
  reach_send(Kind::kWrite, kAppend);
  received(integer(1));
  EXPECT_EQ(start(Kind::kWrite, kAppend), "send ONCE 1024 2 ACK 2 APPEND k x");
}

TEST_F(Clerk, Read_NeedsNoSession) {
  EXPECT_EQ(reach_send(Kind::kRead, {"GET", "k"}), "send GET k");
}

TEST_F(Clerk, ConnectionBreaksAfterSend_SameRequestGoesToTheNextNode) {
  const std::string first = start(Kind::kWrite, kAppend);
  connected();
  received({Value::Array{}});
  received(integer(1024));
  EXPECT_EQ(disconnected(), other_than(first));
  EXPECT_EQ(connected(), "send ONCE 1024 1 ACK 1 APPEND k x");
}

TEST_F(Clerk, TimeoutAfterSend_SameRequestGoesToTheNextNode) {
  const std::string first = start(Kind::kWrite, kAppend);
  connected();
  received({Value::Array{}});
  received(integer(1024));
  const Instant sent = now;
  EXPECT_EQ(timed_out(), other_than(first));
  EXPECT_EQ(now - sent, ClerkOptions().try_timeout);
  EXPECT_EQ(connected(), "send ONCE 1024 1 ACK 1 APPEND k x");
}

TEST_F(Clerk, Moved_GoesThereWithTheSameRequest) {
  reach_send(Kind::kWrite, kAppend);
  EXPECT_EQ(received(error("MOVED 7629 n:2")), "connect 2");
  EXPECT_EQ(connected(), "send CLUSTER SLOTS");
  EXPECT_EQ(received({Value::Array{}}), "send ONCE 1024 1 ACK 1 APPEND k x");
}

TEST_F(Clerk, MovedToAnUnlistedNode_GoesThere) {
  reach_send(Kind::kWrite, kAppend);
  EXPECT_EQ(received(error("MOVED 7629 other:9")), "connect 9");
}

TEST_F(Clerk, MovedToAnotherCluster_AnotherNodeForwardsTheCommand) {
  for (const Value& answer : {Value{Value::Bulk{"b2"}}, error("ERR unknown subcommand 'ID'")}) {
    Script::core = ClerkCore(kNodes, {});
    reach_send(Kind::kWrite, kAppend);
    received(error("MOVED 7629 other:9"));
    EXPECT_EQ(connected(answer).substr(0, 7), "connect");
    EXPECT_EQ(connected(), "send ONCE 1024 1 ACK 1 APPEND k x");
  }
}

TEST_F(Clerk, NodeWithoutRaftId_IsRefusedWithTheWayToUpgrade) {
  start(Kind::kRead, {"GET", "k"});
  EXPECT_TRUE(connected(error("ERR unknown subcommand 'ID'")).ends_with(kHowToUpgrade));
  EXPECT_EQ(failure(), ClerkError::Kind::kRefused);
}

TEST_F(Clerk, RestoredClusterAtTheEndpoints_GetsANewSession) {
  reach_send(Kind::kWrite, kAppend);
  received(integer(1));
  start(Kind::kWrite, kAppend);
  std::string step = received(error("CLUSTERDOWN no leader"));
  for (int left = 20; left > 0 && !step.starts_with("send"); --left) {
    step = step == "pause" ? timed_out() : connected({Value::Bulk{"b2"}});
  }
  EXPECT_EQ(step, "send SESSION OPEN");
}

TEST_F(Clerk, RestoredClusterAfterALostReply_DoesNotGetTheWrite) {
  reach_send(Kind::kWrite, kAppend);
  std::string step = disconnected();
  for (int left = 20; left > 0 && !result; --left) {
    step = step == "pause" ? timed_out() : connected({Value::Bulk{"b2"}});
  }
  ASSERT_TRUE(result);
  EXPECT_EQ(failure(), ClerkError::Kind::kSessionExpired);
}

TEST_F(Clerk, MovedToADeadNode_AnotherNodeForwardsTheCommand) {
  reach_send(Kind::kWrite, kAppend);
  received(error("MOVED 7629 n:2"));
  EXPECT_NE(disconnected(), "connect 2");
  EXPECT_EQ(connected(), "send ONCE 1024 1 ACK 1 APPEND k x")
      << "without CLUSTER SLOTS, so the node forwards it";
}

TEST_F(Clerk, MovedInACircle_Pauses) {
  reach_send(Kind::kWrite, kAppend);
  std::string step;
  for (int hops = 0; hops < 10 && step != "pause"; ++hops) {
    step = received(error("MOVED 7629 n:" + std::to_string(hops % 3 + 1)));
    if (step != "pause" && connected() == "send CLUSTER SLOTS") received({Value::Array{}});
  }
  EXPECT_EQ(step, "pause");
}

TEST_F(Clerk, AllNodesDown_PausesLongerAfterEachRound) {
  start(Kind::kRead, {"GET", "k"});
  std::vector<Duration> pauses;
  for (int round = 0; round < 12; ++round) {
    disconnected();
    disconnected();
    ASSERT_EQ(disconnected(), "pause");
    pauses.push_back(until - now);
    timed_out();
  }
  EXPECT_LT(pauses.front(), 10ms);
  EXPECT_GT(pauses.back(), 200ms);
  EXPECT_LE(pauses.back(), 3 * ClerkOptions().pause_max / 2);
}

TEST_F(Clerk, DeadlineBeforeTheCommandWasSent_IsNotExecuted) {
  std::string step = start(Kind::kWrite, kAppend);
  const Instant begin = now;
  while (!result) step = timed_out();
  EXPECT_EQ(failure(), ClerkError::Kind::kNotExecuted);
  EXPECT_EQ(now - begin, ClerkOptions().deadline);
}

TEST_F(Clerk, DeadlineAfterALostReply_IsUnknown) {
  reach_send(Kind::kWrite, kAppend);
  disconnected();
  while (!result) timed_out();
  EXPECT_EQ(failure(), ClerkError::Kind::kUnknown);
}

TEST_F(Clerk, DeadlineAfterRefusals_IsNotExecuted) {
  reach_send(Kind::kWrite, kAppend);
  received(error("CLUSTERDOWN no leader was found in time; the command was not executed"));
  while (!result) timed_out();
  EXPECT_EQ(failure(), ClerkError::Kind::kNotExecuted);
}

TEST_F(Clerk, RefusalAfterALostReply_IsStillUnknown) {
  for (const char* text : {"CLUSTERDOWN no leader was found in time; the command was not executed",
                           "OOM command not allowed when used memory > 'maxmemory'.",
                           "ERR key is longer than the limit of 10 bytes",
                           "ERR 'LPUSH' can be used as soon as all nodes run a version of Holdfast "
                           "that has it"}) {
    Script::core = ClerkCore(kNodes, {});
    result.reset();
    reach_send(Kind::kWrite, kAppend);
    disconnected();
    connected();
    received(error(text));
    while (!result) timed_out();
    EXPECT_EQ(failure(), ClerkError::Kind::kUnknown) << text;
  }
}

TEST_F(Clerk, UnknownOutcome_SameRequestGoesToTheNextNode) {
  const std::string first = start(Kind::kWrite, kAppend);
  connected();
  received({Value::Array{}});
  received(integer(1024));
  EXPECT_EQ(received(error("UNKNOWN the command may have been executed")), other_than(first));
  EXPECT_EQ(connected(), "send ONCE 1024 1 ACK 1 APPEND k x");
}

TEST_F(Clerk, TemporaryRefusals_AreRetriedOnTheNextNode) {
  for (const char* text : {"CLUSTERDOWN x", "TRYAGAIN x", "LOADING x", "MISCONF x",
                           "ERR max number of clients reached"}) {
    Script::core = ClerkCore(kNodes, {});
    reach_send(Kind::kWrite, kAppend);
    EXPECT_EQ(received(error(text)).substr(0, 7), "connect") << text;
  }
}

TEST_F(Clerk, SessionExpiredBetweenCommands_OpensANewOne) {
  reach_send(Kind::kWrite, kAppend);
  received(integer(1));
  start(Kind::kWrite, kAppend);
  EXPECT_EQ(received(error(
                "NOSESSION session 1024 is not open: it has expired, was closed, or never was")),
            "send SESSION OPEN");
  EXPECT_EQ(received(integer(4096)), "send ONCE 4096 1 ACK 1 APPEND k x");
}

TEST_F(Clerk, SessionExpiredAfterALostReply_IsReported) {
  reach_send(Kind::kWrite, kAppend);
  disconnected();
  connected();
  received(error("NOSESSION session 1024 is not open: it has expired, was closed, or never was"));
  ASSERT_TRUE(result);
  EXPECT_EQ(failure(), ClerkError::Kind::kSessionExpired);
  EXPECT_EQ(start(Kind::kWrite, kAppend), "send SESSION OPEN")
      << "the next command opens a new session";
}

TEST_F(Clerk, ErrorReply_IsRefused) {
  reach_send(Kind::kWrite, {"INCR", "k"});
  received(error("ERR value is not an integer or out of range"));
  ASSERT_TRUE(result);
  EXPECT_EQ(failure(), ClerkError::Kind::kRefused);
}

TEST_F(Clerk, NoauthAfterALostReply_IsUnknown) {
  reach_send(Kind::kWrite, kAppend);
  disconnected();
  connected();
  received(error("NOAUTH Authentication required."));
  ASSERT_TRUE(result);
  EXPECT_EQ(failure(), ClerkError::Kind::kUnknown);
}

TEST_F(Clerk, ConnectionLostBetweenCommands_IsReopened) {
  reach_send(Kind::kRead, {"GET", "k"});
  received({Value::Null{}});
  EXPECT_EQ(start(Kind::kRead, {"GET", "k"}), "send GET k");
  EXPECT_EQ(disconnected().substr(0, 7), "connect");
  EXPECT_EQ(connected(), "send GET k");
}

class ClerkWithPassword : public Script {
 protected:
  ClerkWithPassword() : Script({.access = {.password = "secret"}}) {}
};

TEST_F(ClerkWithPassword, EachConnection_BeginsWithAuth) {
  start(Kind::kRead, {"GET", "k"});
  EXPECT_EQ(connected(), "send AUTH secret");
  EXPECT_EQ(received({Value::Status{"OK"}}), "send CLUSTER SLOTS");
  disconnected();
  EXPECT_EQ(connected(), "send AUTH secret");
}

TEST_F(ClerkWithPassword, WrongPassword_IsRefused) {
  start(Kind::kRead, {"GET", "k"});
  connected();
  received(error("WRONGPASS invalid username-password pair or user is disabled."));
  ASSERT_TRUE(result);
  EXPECT_EQ(failure(), ClerkError::Kind::kRefused);
}

TEST_F(ClerkWithPassword, WrongPasswordAfterALostReply_IsUnknown) {
  start(Kind::kWrite, kAppend);
  connected();
  received({Value::Status{"OK"}});
  received({Value::Array{}});
  ASSERT_EQ(received(integer(1024)), "send ONCE 1024 1 ACK 1 APPEND k x");
  disconnected();
  ASSERT_EQ(connected(), "send AUTH secret");
  received(error("WRONGPASS invalid username-password pair or user is disabled."));
  ASSERT_TRUE(result);
  EXPECT_EQ(failure(), ClerkError::Kind::kUnknown);
}

// The clerk has reached shard 1 after a failure, so it lets the node forward its write.
class ClerkAtShard : public Script {
 protected:
  ClerkAtShard() {
    route.map = ShardMap::of(all_slots_at(1));
    route.is_map_stale = false;
    route.slot = key_slot("k");
    core.follow(route, route.shard());
    start(Kind::kWrite, kAppend);
    disconnected();
    EXPECT_EQ(connected(bulk("a1/1")), "send SESSION OPEN k");
  }

  static Value bulk(std::string text) { return {Value::Bulk{std::move(text)}}; }
  static Value all_slots_at(std::int64_t shard, std::int64_t last = 16383) {
    const Value slots{Value::Array{{integer(0), integer(last)}}};
    const Value fields{Value::Array{
        {bulk("shard"), integer(shard), bulk("cluster"), bulk("a1"), bulk("slots"), slots}}};
    return {Value::Array{std::vector<Value>(1, fields)}};
  }

  Route route;
};

TEST_F(ClerkAtShard, SlotHasLeftAfterTheOpening_TheWriteGoesToItsOwner) {
  EXPECT_EQ(received(integer(1025)), "send SHARD STATUS");
  received(all_slots_at(2));
  EXPECT_TRUE(route.is_elsewhere);
  EXPECT_FALSE(route.earlier);
}

TEST_F(ClerkAtShard, OpeningWasForwarded_TheOtherShardsSessionIsNotUsed) {
  received(integer(1026));
  EXPECT_EQ(received(all_slots_at(1)), "send CLUSTER SLOTS");
  EXPECT_EQ(received({Value::Array{}}), "send SESSION OPEN k");
}

// Kills: a write in the older session, whose NOSESSION may be lost (seed 10401744 of bucket).
TEST_F(ClerkAtShard, SlotHasArrivedAfterTheOpening_OnlyItsWriteGetsANewSession) {
  received(integer(1025));
  received(all_slots_at(1, 16382));
  received(integer(1));
  route.map = ShardMap::of(all_slots_at(1));
  EXPECT_EQ(start(Kind::kWrite, kAppend), "send ONCE 1025 2 ACK 2 APPEND k x");
  received(integer(2));
  route.slot = 16383;
  EXPECT_EQ(start(Kind::kWrite, {"INCR", "hia"}), "send SESSION OPEN hia");
  received(integer(2049));
  EXPECT_EQ(received(all_slots_at(1)), "send ONCE 2049 1 ACK 1 INCR hia");
}

TEST_F(ClerkAtShard, ForwardedWriteFindsNoSession_AsksForRedirects) {
  received(integer(1025));
  EXPECT_EQ(received(all_slots_at(1)), "send ONCE 1025 1 ACK 1 APPEND k x");
  EXPECT_EQ(received(error("NOSESSION there never was a session 1025")), "send CLUSTER SLOTS");
}

}  // namespace
}  // namespace holdfast::client
