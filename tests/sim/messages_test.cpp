#include <gtest/gtest.h>

#include <memory>

#include "resp/reply_writer.hpp"
#include "sim/command_call.hpp"
#include "sim/kv_cluster.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

// A client that has subscribed to a channel and to all keyspace events, and keeps what it receives.
class Subscriber final : private StreamEnd {
 public:
  Subscriber(Cluster& cluster, NodeId node) : cluster_(cluster) {
    StreamEnd& end = *this;
    stream_ = cluster.streams().connect(end, node.value(), node);
  }
  ~Subscriber() override {
    if (stream_ != 0) cluster_.streams().close_by_client(stream_);
  }
  const std::string& received() const { return received_; }
  bool is_ready() const { return received_.contains("psubscribe"); }

 private:
  void stream_connected(StreamId id) override {
    cluster_.streams().send_to_node(id, "SUBSCRIBE news\r\nPSUBSCRIBE __key*\r\n");
  }
  void stream_received(StreamId, std::string_view bytes) override { received_ += bytes; }
  void stream_closed(StreamId) override { stream_ = 0; }

  Cluster& cluster_;
  StreamId stream_;
  std::string received_;
};

class Messages : public testing::Test {
 protected:
  Messages() {
    cluster_.start_all();
    const std::vector<std::string> setting{"CONFIG", "SET", "notify-keyspace-events", "AKE"};
    // This works as soon as the nodes have found out that all of them know the command.
    const resp::Value ok{resp::Value::Status{"OK"}};
    for (int i = 0; i < 100 && ask(NodeId(1), setting) != ok; ++i) cluster_.run_for(100ms);
  }

  // Returns nothing if the connection broke.
  std::optional<resp::Value> ask(NodeId node, std::vector<std::string> args) {
    std::optional<resp::Value> reply;
    bool is_done = false;
    const CommandCall call(cluster_, node, std::move(args), [&](std::optional<resp::Value> value) {
      reply = std::move(value);
      is_done = true;
    });
    cluster_.run_until([&] { return is_done; }, 20s);
    return reply;
  }

  Cluster cluster_{kv_cluster(3, 1)};
};

TEST_F(Messages, BurstFarAboveTheLimitForClients_ReachesAllSubscribers) {
  const NodeId node = cluster_.leader();
  ASSERT_FALSE(ask(node, {"CONFIG", "SET", "maxmemory-clients", "1mb"})->is_error());
  std::vector<std::unique_ptr<Subscriber>> subscribers(20);
  for (auto& subscriber : subscribers) {
    subscriber = std::make_unique<Subscriber>(cluster_, node);
    ASSERT_TRUE(cluster_.run_until([&] { return subscriber->is_ready(); }, 20s));
  }
  ask(node,
      {"EVAL", "for i = 1, 1500 do redis.call('publish', 'news', ('.'):rep(150) .. i) end", "0"});
  cluster_.run_for(2s);
  EXPECT_EQ(std::ranges::count(subscribers[0]->received(), '.'), 150 * 1500);
  for (const auto& one : subscribers) EXPECT_TRUE(one->received() == subscribers[0]->received());
}

TEST_F(Messages, SubscribersOfAllNodes_GetTheSameOverChangesOfTheLeader) {
  std::vector<std::unique_ptr<Subscriber>> subscribers;
  for (const NodeId node : cluster_.nodes()) {
    subscribers.push_back(std::make_unique<Subscriber>(cluster_, node));
    ASSERT_TRUE(cluster_.run_until([&] { return subscribers.back()->is_ready(); }, 20s));
  }
  for (std::uint64_t i = 0; i < 30; ++i) {
    const std::string number = "<" + std::to_string(i) + ">";
    ask(NodeId(i % 3 + 1), {"PUBLISH", "news", number});
    ask(NodeId(i % 2 + 1), {"SET", "k" + number, "v", "PX", "100"});
    if (i % 10 == 5) ask(cluster_.leader(), {"RAFT", "TRANSFER"});
  }
  cluster_.run_for(2s);  // the last keys expire
  const std::string& first = subscribers[0]->received();
  for (const auto& subscriber : subscribers) EXPECT_EQ(subscriber->received(), first);
  for (int i = 0; i < 30; ++i) {
    const std::string message = "\r\n<" + std::to_string(i) + ">\r\n";
    const std::size_t at = first.find(message);
    ASSERT_NE(at, std::string::npos) << i;
    EXPECT_EQ(first.find(message, at + 1), std::string::npos) << "received twice: " << i;
    EXPECT_TRUE(first.contains("__keyevent@0__:expired\r\n$" + std::to_string(i < 10 ? 4 : 5) +
                               "\r\nk<" + std::to_string(i)))
        << i;
  }
}

}  // namespace
}  // namespace holdfast::sim
