// Tests clients that wait in BLPOP, against whole nodes.

#include <gtest/gtest.h>

#include <memory>

#include "sim/command_call.hpp"
#include "sim/conversation.hpp"
#include "sim/kv_cluster.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;
using resp::Value;

Value popped(const std::string& job) {
  return {Value::Array{{Value{Value::Bulk{"q"}}, Value{Value::Bulk{job}}}}};
}

class WaitingClients : public testing::Test {
 protected:
  // A command that is sent once. The client leaves if the object is destroyed earlier.
  struct Call {
    std::optional<Value> reply;
    bool is_done = false;
    std::unique_ptr<CommandCall> call;
  };

  explicit WaitingClients(ClusterOptions options = kv_cluster(3, 1))
      : cluster_(std::move(options)) {
    cluster_.start_all();
    // This works as soon as the nodes have found out that all of them know the command.
    for (int i = 0; i < 100 && ask(NodeId(1), {"LLEN", "q"}) != Value{0}; ++i) {
      cluster_.run_for(100ms);
    }
  }

  std::unique_ptr<Call> send(NodeId node, std::vector<std::string> words) {
    auto call = std::make_unique<Call>();
    call->call = std::make_unique<CommandCall>(cluster_, node, std::move(words),
                                               [&call = *call](std::optional<Value> reply) {
                                                 call.reply = std::move(reply);
                                                 call.is_done = true;
                                               });
    return call;
  }
  // Returns nothing if the connection broke or there is no answer.
  std::optional<Value> reply_to(const Call& call) {
    cluster_.run_until([&] { return call.is_done; }, 20s);
    return call.reply;
  }
  std::optional<Value> ask(NodeId node, std::vector<std::string> words) {
    return reply_to(*send(node, std::move(words)));
  }
  // Sends BLPOP, and returns when the client waits.
  std::unique_ptr<Call> wait_at(NodeId node) {
    auto call = send(node, {"BLPOP", "q", "0"});
    cluster_.run_for(300ms);
    EXPECT_FALSE(call->is_done);
    return call;
  }
  // Returns the last reply.
  std::optional<Value> pipeline(NodeId node, const Conversation::Commands& commands) {
    Call last;
    Conversation producer(cluster_, 1, node);
    producer.ask(commands, [&](std::optional<Value> reply) {
      last.reply = std::move(reply);
      last.is_done = true;
    });
    return reply_to(last);
  }
  NodeId follower() { return cluster_.others(cluster_.leader()).front(); }

  Cluster cluster_;
};

TEST_F(WaitingClients, AreServedInTheirOrder) {
  const NodeId node = follower();
  const auto first = wait_at(node), second = wait_at(node), third = wait_at(node);
  EXPECT_EQ(ask(cluster_.leader(), {"RPUSH", "q", "a", "b"}), Value{2});
  EXPECT_EQ(reply_to(*first), popped("a"));
  EXPECT_EQ(reply_to(*second), popped("b"));
  EXPECT_FALSE(third->is_done);
  ask(node, {"RPUSH", "q", "c"});
  EXPECT_EQ(reply_to(*third), popped("c"));
  EXPECT_EQ(ask(node, {"LLEN", "q"}), Value{0});
}

TEST_F(WaitingClients, WaitThroughAnElection) {
  const NodeId node = follower();
  const auto call = wait_at(node);
  cluster_.crash(cluster_.leader(), false);
  EXPECT_EQ(ask(node, {"RPUSH", "q", "a"}), Value{1});
  EXPECT_EQ(reply_to(*call), popped("a"));
}

TEST_F(WaitingClients, ThatAreGone_TakeNothing) {
  const NodeId node = follower();
  auto first = wait_at(node);
  const auto second = wait_at(node);
  first.reset();
  cluster_.run_for(100ms);  // the node notices it
  ask(cluster_.leader(), {"RPUSH", "q", "a"});
  EXPECT_EQ(reply_to(*second), popped("a"));
}

TEST_F(WaitingClients, AtAnIsolatedNode_AreToldToAskAnother) {
  const NodeId node = follower();
  const auto call = wait_at(node);
  cluster_.partition({cluster_.others(node)});
  const auto reply = reply_to(*call);
  ASSERT_TRUE(reply);
  const auto* error = std::get_if<Value::Error>(&reply->value);
  ASSERT_NE(error, nullptr);
  EXPECT_TRUE(error->text.starts_with("CLUSTERDOWN "));
}

TEST_F(WaitingClients, NodeStops_ConnectionIsClosedWithoutAReply) {
  const NodeId node = follower();
  const auto call = wait_at(node);
  ask(node, {"SHUTDOWN"});
  EXPECT_EQ(reply_to(*call), std::nullopt);
  EXPECT_TRUE(call->is_done);
}

TEST_F(WaitingClients, TimeoutWithAFraction_RepliesWithNull) {
  const Instant start = cluster_.now();
  EXPECT_EQ(ask(follower(), {"BLPOP", "q", "0.25"}), Value{});
  EXPECT_GE(cluster_.now() - start, 250ms);
  EXPECT_LT(cluster_.now() - start, 500ms);
}

// A message between nodes takes so long that all other times hardly count.
class DistantWaitingClients : public WaitingClients {
 protected:
  using Words = std::vector<std::string>;
  static constexpr Duration kHop = 20ms;

  static ClusterOptions distant_nodes() {
    ClusterOptions options = kv_cluster(3, 1);
    options.conditions.delay_min = options.conditions.delay_max = kHop;
    return options;
  }
  DistantWaitingClients() : WaitingClients(distant_nodes()) { cluster_.run_for(1s); }

  // Counts the messages that follow each other from the push to the worker's reply.
  std::int64_t hops(NodeId pusher, const Words& push, NodeId worker, const Words& wait) {
    const auto waiting = send(worker, wait);
    cluster_.run_for(300ms);
    EXPECT_FALSE(waiting->is_done);
    const Instant start = cluster_.now();
    const auto pushing = send(pusher, push);
    const auto reply = reply_to(*waiting);
    const Duration took = cluster_.now() - start;
    EXPECT_TRUE(reply && !reply->is_error() && reply != Value{});
    reply_to(*pushing);
    return took / kHop;
  }
  static Words script(const std::string& text) { return {"EVAL", text, "1", "q"}; }
};

// A write takes two hops at the leader, and four at a follower.
TEST_F(DistantWaitingClients, GetTheirJobInOneTrip) {
  const NodeId leader = cluster_.leader(), one = follower(), other = cluster_.others(leader).back();
  ask(leader, {"XGROUP", "CREATE", "s", "g", "$", "MKSTREAM"});
  const std::vector<std::pair<Words, Words>> cases{
      {{"RPUSH", "q", "a"}, {"BLMOVE", "q", "done", "LEFT", "LEFT", "0"}},
      {script("return redis.call('zadd', KEYS[1], 1, 'a')"), {"BZPOPMIN", "q", "0"}},
      {{"XADD", "s", "*", "a", "b"},
       {"XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">"}}};
  for (const auto& [push, wait] : cases) {
    SCOPED_TRACE(wait[0]);
    EXPECT_EQ(hops(leader, push, leader, wait), 2);
    EXPECT_EQ(hops(one, push, one, wait), 4);
    EXPECT_EQ(hops(one, push, leader, wait), 3);
    EXPECT_EQ(hops(leader, push, one, wait), 5);
    EXPECT_EQ(hops(one, push, other, wait), 5);
  }
}

TEST_F(DistantWaitingClients, PipelineOfPushes_ServesEachOfThemInOneTrip) {
  const NodeId leader = cluster_.leader();
  std::vector<std::unique_ptr<Call>> workers;
  Conversation::Commands commands;
  for (int job = 0; job < 20; ++job) {
    workers.push_back(wait_at(leader));
    commands.insert(commands.end(), {{"LPUSH", "q", std::to_string(job)}, {"EXPIRE", "q", "0"}});
  }
  const Instant start = cluster_.now();
  EXPECT_EQ(pipeline(leader, commands), Value{0});
  for (int job = 0; const auto& worker : workers) {
    EXPECT_EQ(reply_to(*worker), popped(std::to_string(job++)));
  }
  EXPECT_LE((cluster_.now() - start) / kHop, 4) << "the pipeline may arrive in two parts";
}

TEST_F(DistantWaitingClients, PipelineOfScripts_SharesItsCommits) {
  const auto worker = wait_at(cluster_.leader());
  const Instant start = cluster_.now();
  const Conversation::Commands commands(20, script("return redis.call('del', KEYS[1])"));
  EXPECT_EQ(pipeline(cluster_.leader(), commands), Value{0});
  EXPECT_LE((cluster_.now() - start) / kHop, 4);
}

TEST_F(DistantWaitingClients, ThatOnlyRead_NeedNoFurtherRound) {
  const Words push{"XADD", "s", "*", "a", "b"}, wait{"XREAD", "BLOCK", "0", "STREAMS", "s", "$"};
  EXPECT_EQ(hops(cluster_.leader(), push, cluster_.leader(), wait), 2);
  EXPECT_EQ(hops(cluster_.leader(), push, follower(), wait), 3);
}

TEST_F(DistantWaitingClients, ScriptAddsNothing_FirstOneStillGetsTheNextJob) {
  const NodeId leader = cluster_.leader();
  for (const NodeId node : {leader, follower()}) {
    const auto first = wait_at(node), second = wait_at(leader);
    const auto in_vain = send(leader, script("return redis.call('del', KEYS[1])"));
    cluster_.run_for(kHop / 2);
    ask(leader, {"RPUSH", "q", "a"});
    EXPECT_EQ(reply_to(*first), popped("a"));
    ask(leader, {"RPUSH", "q", "b"});
    EXPECT_EQ(reply_to(*second), popped("b"));
  }
}

TEST_F(DistantWaitingClients, ScriptWritesAnotherType_KeepWaiting) {
  const auto call = wait_at(follower());
  ask(follower(), script("return redis.call('set', KEYS[1], 'text')"));
  ask(follower(), {"DEL", "q"});
  ask(follower(), {"RPUSH", "q", "a"});
  EXPECT_EQ(reply_to(*call), popped("a"));
}

TEST_F(DistantWaitingClients, GoneWhileThePushIsAnnounced_TakeNothing) {
  auto call = wait_at(follower());
  const auto push = send(cluster_.leader(), {"RPUSH", "q", "a"});
  call.reset();
  cluster_.run_for(300ms);
  EXPECT_EQ(ask(follower(), {"LLEN", "q"}), Value{1});
}

}  // namespace
}  // namespace holdfast::sim
