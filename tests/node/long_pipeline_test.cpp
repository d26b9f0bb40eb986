// Tests clients whose pipelines are larger than the connection's buffers.
#include <gtest/gtest.h>

#include <utility>

#include "frontend/node.hpp"
#include "node/clients/clients.hpp"

namespace holdfast::node {
namespace {

// A client whose socket accepts no replies until the test allows it. The test drives the event
// loop.
class LongPipeline : public testing::Test, private ClientStream {
 protected:
  static constexpr std::size_t kChunkBytes = 64 << 10;

  static std::string repeated(const std::string& text, std::size_t count) {
    std::string all;
    for (std::size_t i = 0; i < count; ++i) all += text;
    return all;
  }
  // Sends `bytes` until the node stops reading. Returns the number of bytes that the node has read.
  std::size_t write(std::string_view bytes) {
    std::size_t taken = 0;
    for (run_turns(); is_open_ && is_reading_ && taken < bytes.size(); run_turns()) {
      const std::string_view chunk = bytes.substr(taken, kChunkBytes);
      client_->received(now_, chunk);
      taken += chunk.size();
    }
    return taken;
  }
  // Sends all bytes, and lets time pass whenever the node does not read.
  bool write_all(std::string_view bytes) {
    for (bytes.remove_prefix(write(bytes)); !bytes.empty(); bytes.remove_prefix(write(bytes))) {
      if (!is_open_ || clients_.next_deadline() > now_ + InputBacklog::kPatience) return false;
      now_ = std::max(now_, clients_.next_deadline());
    }
    return true;
  }
  // Runs event-loop turns until the node is idle, and answers each GET with `value_`.
  void run_turns() {
    do {
      while (!node_.submitted.empty() && node_.submitted.front().args[0] == "GET") {
        const std::uint64_t request = node_.submitted.front().request;
        node_.submitted.pop_front();
        ++executed_;
        clients_.complete(now_, {{1, request}, kv::Reply::bulk(value_)});
      }
      clients_.flush(now_);
    } while (clients_.has_work());
  }
  void read_all() {
    for (; is_open_ && std::exchange(is_sending_, false); run_turns()) client_->sent(now_);
  }

  bool send(std::string bytes) override {
    received_ += bytes;
    is_sending_ = true;
    return false;
  }
  void set_reading(bool reads) override { is_reading_ = reads; }
  void read_arrived() override {}
  void end() override { is_open_ = false; }
  void abort() override { is_open_ = false; }
  void connect() { client_ = clients_.accept(now_, "a:1", *this); }

  const std::string get_ = frontend::Client::request({"GET", std::string(1000, 'k')});
  std::string value_ = std::string(4000, 'v');
  frontend::Settings settings_;
  frontend::FakeNode node_;
  Clients clients_{settings_, node_.services};
  Client* client_ = nullptr;
  Instant now_;
  std::string received_;
  std::size_t executed_ = 0;
  bool is_open_ = true, is_reading_ = true, is_sending_ = false;
};

TEST_F(LongPipeline, LargeReplies_TheRequestsWaitAndAllAreAnswered) {
  connect();
  ASSERT_TRUE(write_all(repeated(get_, 10'000)));
  EXPECT_LT(executed_, 3000U);
  client_->ended();
  read_all();
  EXPECT_TRUE(received_ == repeated("$4000\r\n" + value_ + "\r\n", 10'000));
  EXPECT_FALSE(is_open_);
}

TEST_F(LongPipeline, SmallReplies_MoreRequestsThanTheLimitAreExecutedAsTheyArrive) {
  settings_.maxmemory_clients = 15'000'000;
  value_.resize(200);
  connect();
  ASSERT_TRUE(write_all(repeated(get_, 20'000)));
  EXPECT_EQ(executed_, 20'000U);
}

TEST_F(LongPipeline, BeyondTheLimit_IsClosedAndReported) {
  settings_.maxmemory_clients = 15'000'000;
  connect();
  EXPECT_FALSE(write_all(repeated(get_, 20'000)));
  EXPECT_FALSE(is_open_);
  EXPECT_EQ(node_.closed_clients.size(), 1U);
}

TEST_F(LongPipeline, ClientThatReadsMeanwhile_IsSlowedDownAndNotClosed) {
  const std::string requests = repeated(get_, 20'000);
  connect();
  const std::size_t taken = write(requests);
  EXPECT_LT(taken, InputBacklog::kEagerBytes + (2 << 20));
  now_ += InputBacklog::kPatience / 2;
  client_->sent(now_);
  now_ += InputBacklog::kPatience / 2;
  EXPECT_LT(write(std::string_view(requests).substr(taken)), 2U << 20);
}

TEST_F(LongPipeline, WhileTheClusterIsSlow_IsNotRead) {
  connect();
  EXPECT_FALSE(write_all(repeated("SET k " + value_ + "\r\n", 2000)));
  EXPECT_TRUE(is_open_);
}

TEST_F(LongPipeline, BehindABlockedCommand_IsReadAndItsEndIsNoticed) {
  connect();
  write("BLPOP list 0\r\n");
  clients_.complete(now_, {{1, node_.submitted.front().request}, kv::Reply::null_array()});
  node_.submitted.clear();
  ASSERT_TRUE(write_all(repeated(get_, 10'000)));
  client_->ended();
  run_turns();
  EXPECT_FALSE(is_open_);
  EXPECT_EQ(executed_, 0U);
}

TEST_F(LongPipeline, AfterAProtocolError_TheRestIsDiscarded) {
  connect();
  ASSERT_TRUE(write_all(get_ + "*x\r\n" + repeated(get_, 10'000)));
  read_all();
  EXPECT_TRUE(received_.contains("-ERR Protocol error"));
  EXPECT_FALSE(is_open_);
}

TEST_F(LongPipeline, WithoutThePassword_IsClosedAndReported) {
  settings_.password = "secret";
  connect();
  EXPECT_FALSE(write_all(repeated("GET k\r\n", 100'000)));
  EXPECT_FALSE(is_open_);
  EXPECT_EQ(node_.closed_clients.size(), 1U);
}

}  // namespace
}  // namespace holdfast::node
