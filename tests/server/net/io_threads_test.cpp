#include "server/net/io_threads.hpp"

#include <gtest/gtest.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <deque>
#include <thread>

namespace holdfast::server {
namespace {

// One connection: the client's socket, and what the node has seen of it.
struct Visitor {
  tcp::socket socket;
  node::ClientStream* stream = nullptr;
  std::string input = {};
  bool has_ended = false;
  bool is_sending = false;
  bool is_closed = false;
  std::function<void()> on_input = [] {};
};

class VisitorEvents final : public ClientSession::Events {
 public:
  explicit VisitorEvents(Visitor& visitor) : visitor_(visitor) {}

  void received(std::string_view bytes) override {
    visitor_.input += bytes;
    visitor_.on_input();
  }
  void ended() override { visitor_.has_ended = true; }
  void sent() override { visitor_.is_sending = false; }
  void closed() override { visitor_.is_closed = true; }

 private:
  Visitor& visitor_;
};

std::string numbered_text(std::size_t size) {
  std::string text;
  while (text.size() < size) text += std::to_string(text.size()) + " ";
  return text.substr(0, size);
}

std::string read_to_end(tcp::socket& socket) {
  std::string text;
  ErrorCode error;
  asio::read(socket, asio::dynamic_buffer(text), error);
  EXPECT_EQ(error, asio::error::eof);
  return text;
}

// Resets the connection before it returns. After close(), the reset is sent only when the kernel
// drops its last reference to the socket, which can be later.
void reset_connection(tcp::socket& socket) {
  const sockaddr nowhere{.sa_family = AF_UNSPEC, .sa_data = {}};
  ASSERT_EQ(::connect(socket.native_handle(), &nowhere, sizeof nowhere), 0);
}

// The test's thread acts as the node's main thread.
class IoThreadsTest : public testing::Test {
 protected:
  // Opens a connection with small socket buffers, so that tests can fill them quickly.
  Visitor& connect() {
    Visitor& visitor = visitors_.emplace_back(tcp::socket(io_.executor(), tcp::v4()));
    visitor.socket.set_option(tcp::socket::receive_buffer_size(16 << 10));
    visitor.socket.connect(acceptor_.local_endpoint());
    tcp::socket accepted = acceptor_.accept();
    accepted.set_option(tcp::socket::send_buffer_size(4096));
    threads_->add(std::make_unique<ClientSocket>(Channel{std::move(accepted)}),
                  [&](node::ClientStream& stream) {
                    visitor.stream = &stream;
                    return std::make_unique<VisitorEvents>(visitor);
                  });
    threads_->hand_over();
    return visitor;
  }

  // Runs the event loop until `condition` holds. The loop sleeps between turns, so a lost wake-up
  // fails the test.
  template <class Condition>
  [[nodiscard]] bool reaches(Condition condition) {
    while (!condition()) {
      threads_->hand_over();
      const bool waits = threads_->prepare_wait(false) == Instant::max();
      if (waits && io_.run_until(now() + std::chrono::seconds(30)) == 0) return false;
      threads_->deliver();
    }
    return true;
  }

  EventLoop io_;
  tcp::acceptor acceptor_{io_.executor(), tcp::endpoint(asio::ip::address_v4::loopback(), 0)};
  Arrivals arrivals_{io_};
  std::deque<Visitor> visitors_;
  std::optional<IoThreads> threads_{std::in_place, io_, arrivals_, 2};
};

TEST_F(IoThreadsTest, ManyClients_EachGetsItsOwnBytesInOrder) {
  constexpr std::size_t kClients = 20;
  const std::string text = numbered_text(3 * IoThread::kWindowBytes);
  std::vector<std::jthread> clients;
  clients.reserve(kClients);
  for (std::size_t i = 0; i < kClients; ++i) {
    clients.emplace_back([&socket = connect().socket, request = std::to_string(i) + text] {
      asio::write(socket, asio::buffer(request));
      socket.shutdown(tcp::socket::shutdown_send);
      EXPECT_TRUE(read_to_end(socket) == request);
    });
  }
  for (Visitor& visitor : visitors_) {
    ASSERT_TRUE(reaches([&] { return visitor.has_ended; }));
    for (std::size_t at = 0; at < visitor.input.size(); at += 10'000) {
      visitor.is_sending = !visitor.stream->send(visitor.input.substr(at, 10'000));
      ASSERT_TRUE(reaches([&] { return !visitor.is_sending; }));
    }
    visitor.stream->end();
  }
  EXPECT_TRUE(reaches([&] { return threads_->sockets() == 0; }));
}

TEST_F(IoThreadsTest, NodeIsBusy_InputWaitsInTheKernel) {
  Visitor& flooder = connect();
  flooder.socket.non_blocking(true);
  const std::string block(64 << 10, 'x');
  std::size_t written = 0;
  for (ErrorCode full; !full;) written += flooder.socket.write_some(asio::buffer(block), full);
  ASSERT_TRUE(reaches([&] { return !flooder.input.empty(); }));
  EXPECT_LE(flooder.input.size(), IoThread::kWindowBytes + block.size());
  EXPECT_TRUE(reaches([&] { return flooder.input.size() == written; }));
}

TEST_F(IoThreadsTest, ClientDoesNotRead_SendingStopsAfterAWindow) {
  Visitor& visitor = connect();
  std::size_t sent = 1000;
  while (visitor.stream->send(std::string(1000, 'x'))) sent += 1000;
  EXPECT_LE(sent, IoThread::kWindowBytes + 1000);
  visitor.is_sending = true;
  // Use an input byte as a barrier: once it is delivered, the I/O thread has tried to send the
  // replies.
  threads_->hand_over();
  asio::write(visitor.socket, asio::buffer("a", 1));
  ASSERT_TRUE(reaches([&] { return visitor.input == "a"; }));
  EXPECT_TRUE(visitor.is_sending);
  std::string replies(sent, ' ');
  asio::read(visitor.socket, asio::buffer(replies));
  EXPECT_TRUE(reaches([&] { return !visitor.is_sending; }));
}

TEST_F(IoThreadsTest, EndWhileTheKernelIsFull_TheClientGetsEverything) {
  Visitor& visitor = connect();
  const std::string text = numbered_text(IoThread::kWindowBytes - 1);
  ASSERT_TRUE(visitor.stream->send(text));
  visitor.stream->end();
  threads_->hand_over();
  EXPECT_TRUE(read_to_end(visitor.socket) == text);
}

TEST_F(IoThreadsTest, NodeStops_TheLastReplyIsSent) {
  Visitor& visitor = connect();
  ASSERT_TRUE(visitor.stream->send("+OK\r\n"));
  visitor.stream->abort();
  threads_.reset();
  EXPECT_EQ(read_to_end(visitor.socket), "+OK\r\n");
}

TEST_F(IoThreadsTest, ReadArrived_DeliversThatClientsInputAtOnce) {
  Visitor& first = connect();
  Visitor& second = connect();
  asio::write(first.socket, asio::buffer("one", 3));
  asio::write(second.socket, asio::buffer("two", 3));
  // Wait until TCP has acknowledged the bytes, which means that they have reached the node's
  // socket.
  for (int unacknowledged = 1; unacknowledged > 0;) {
    ASSERT_EQ(::ioctl(first.socket.native_handle(), TIOCOUTQ, &unacknowledged), 0);
  }
  first.stream->read_arrived();
  EXPECT_EQ(first.input, "one");
  EXPECT_EQ(second.input, "");
  EXPECT_TRUE(reaches([&] { return second.input == "two"; }));
  EXPECT_EQ(first.input, "one");
}

TEST_F(IoThreadsTest, CloseLiesBehindUnreadInput_ComesBeforeLaterInputOfAnotherThread) {
  Visitor& closed = connect();
  Visitor& later = connect();
  closed.stream->set_reading(false);
  closed.stream->read_arrived();  // waits until the I/O thread has stopped reading
  asio::write(closed.socket, asio::buffer("paid", 4));
  closed.socket.shutdown(tcp::socket::shutdown_send);
  for (int unacknowledged = 1; unacknowledged > 0;) {
    ASSERT_EQ(::ioctl(closed.socket.native_handle(), TIOCOUTQ, &unacknowledged), 0);
  }
  asio::write(later.socket, asio::buffer("shipped", 7));
  ASSERT_TRUE(reaches([&] { return !later.input.empty(); }));
  EXPECT_EQ(closed.input, "paid");
  EXPECT_TRUE(closed.has_ended);
}

TEST_F(IoThreadsTest, ConnectionIsReset_TheNodeLearnsIt) {
  Visitor& visitor = connect();
  visitor.stream->set_reading(false);
  threads_->hand_over();
  reset_connection(visitor.socket);
  EXPECT_TRUE(reaches([&] { return visitor.is_closed && threads_->sockets() == 0; }));
}

TEST_F(IoThreadsTest, ResetIsNoticedByAnotherThread_ComesBeforeLaterInput) {
  Visitor& later = connect();
  Visitor& reset = connect();
  reset_connection(reset.socket);
  asio::write(later.socket, asio::buffer("shipped", 7));
  reset.stream->read_arrived();  // waits until both I/O threads have reported their events
  later.on_input = [&] { EXPECT_TRUE(reset.is_closed); };
  EXPECT_TRUE(reaches([&] { return !later.input.empty(); }));
}

TEST(DefaultIoThreads, ByProcessors_NoneOnSmallMachines) {
  EXPECT_EQ(default_io_threads(3), 0U);
  EXPECT_EQ(default_io_threads(4), 2U);
  EXPECT_EQ(default_io_threads(64), 4U);
}

}  // namespace
}  // namespace holdfast::server
