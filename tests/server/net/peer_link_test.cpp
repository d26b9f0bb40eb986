#include "server/net/peer_link.hpp"

#include <gtest/gtest.h>

namespace holdfast::server {
namespace {

// A link to a socket of the test. Each test decides whether this peer answers the hello and reads
// messages.
class PeerLinkTest : public testing::Test, private PeerLink::Events {
 protected:
  PeerLinkTest() : acceptor(io, tcp::endpoint(asio::ip::address_v4::loopback(), 0)), peer(io) {
    PeerLink::Config config;
    config.peer = NodeId(2);
    config.addresses = {{"127.0.0.1", acceptor.local_endpoint().port()}};
    config.queue_bytes_max = kQueueBytesMax;
    PeerLink::Events& events = *this;
    link = std::make_unique<PeerLink>(io.get_executor(), config, events);
  }

  void accept() {
    bool accepted = false;
    acceptor.async_accept(peer, [&](const ErrorCode&) { accepted = true; });
    while (!accepted) io.run_one();
  }
  void send_hello() {
    wire::Hello hello;
    hello.from = NodeId(2);
    hello.to = NodeId(1);
    asio::write(peer, asio::buffer(wire::encode(hello)));
  }
  void bring_up() {
    accept();
    send_hello();
    while (!link->is_up()) io.run_one();
  }
  // Destroys the link and checks that the event loop then ends without a further event of the link.
  void expect_quiet_end() {
    link.reset();
    io.run();
    EXPECT_TRUE(failures.empty());
  }

  // Large messages do not fit into the kernel's buffers, so sending them does not finish.
  static wire::PeerMessage message(std::size_t bytes) {
    return wire::Forward{Term(1), Payload(std::string(bytes, 'x'))};
  }

  wire::Hello hello_to(NodeId peer_id) const override {
    wire::Hello hello;
    hello.from = NodeId(1);
    hello.to = peer_id;
    return hello;
  }
  std::optional<std::string> objection_to_answer(const wire::Hello&) override { return {}; }
  void link_up(NodeId, const wire::Hello&) override {
    if (destroys_on_event) link.reset();
  }
  void link_down(NodeId, const PeerLink::Failure& failure) override {
    failures.push_back(failure);
    if (destroys_on_event) link.reset();
  }
  void link_overflowed(NodeId) override { ++overflows; }

  static constexpr std::size_t kQueueBytesMax = 32 << 20;
  asio::io_context io;
  tcp::acceptor acceptor;
  tcp::socket peer;
  std::unique_ptr<PeerLink> link;
  int overflows = 0;
  std::vector<PeerLink::Failure> failures;
  bool destroys_on_event = false;
};

// Kills: the limit also counts the bytes that are being sent. While a message larger than the limit
// was being sent, every further message was dropped, and the node repeated it in each turn.
TEST_F(PeerLinkTest, MessageOverTheLimitBeingSent_OthersAreQueued) {
  bring_up();
  link->send(message(kQueueBytesMax + 1));
  link->flush();
  for (int i = 0; i < 10; ++i) link->send(message(1));
  EXPECT_EQ(overflows, 0);
}

TEST_F(PeerLinkTest, ManySmallMessages_NeedNoTurnOfTheLoop) {
  bring_up();
  for (int i = 0; i < 200; ++i) link->send(message(1));
  link->flush();
  EXPECT_FALSE(link->is_sending());
}

TEST_F(PeerLinkTest, QueueOverTheLimit_IsDroppedAndReported) {
  bring_up();
  link->send(message(kQueueBytesMax));
  link->flush();
  link->send(message(kQueueBytesMax));
  EXPECT_EQ(overflows, 0);
  link->send(message(1));
  EXPECT_EQ(overflows, 1);
  link->send(message(1));
  EXPECT_EQ(overflows, 1);
}

TEST_F(PeerLinkTest, ConnectionClosedByThePeer_IsReportedAsSuch) {
  bring_up();
  peer.close();
  while (failures.empty()) io.run_one();
  EXPECT_TRUE(failures.front().by_peer);
  EXPECT_FALSE(link->is_up());
}

// Kills: the link waits for the timeout of the hello although the peer has closed the connection.
TEST_F(PeerLinkTest, ConnectionClosedBeforeTheHello_IsReportedAsClosedByThePeer) {
  accept();
  peer.close();
  while (failures.empty()) io.run_one();
  EXPECT_TRUE(failures.front().by_peer);
}

// The attempt to connect began while the network was cut. Kills: the link waits five seconds for a
// hello although messages of the peer arrive.
TEST_F(PeerLinkTest, ReachablePeerWhileAnAttemptHangs_IsConnectedToAgainAtOnce) {
  accept();
  tcp::socket second(io);
  bool accepted = false;
  acceptor.async_accept(second, [&](const ErrorCode&) { accepted = true; });
  link->redial_if_hung();
  while (!accepted && failures.empty()) {
    io.run_for(std::chrono::milliseconds(10));
    link->redial_if_hung();
  }
  EXPECT_TRUE(accepted);
  EXPECT_TRUE(failures.empty()) << "the link waited for the timeout of the hello";
}

// Kills: each attempt is replaced after a second, so a slow one never succeeds, and none is logged.
TEST_F(PeerLinkTest, ReachablePeerAnswersSlowly_TheSecondAttemptHasTheWholeTimeout) {
  std::vector<tcp::socket> attempts;
  acceptor.non_blocking(true);
  while (failures.empty() && attempts.size() < 3) {
    ErrorCode none_waits;
    if (auto socket = acceptor.accept(none_waits); !none_waits)
      attempts.push_back(std::move(socket));
    link->redial_if_hung();
    io.run_one_for(std::chrono::milliseconds(10));
  }
  ASSERT_EQ(failures.size(), 1);
  EXPECT_EQ(failures.front().reason, "it does not answer");
}

TEST_F(PeerLinkTest, InvalidBytesFromThePeer_AreNotReportedAsClosedByThePeer) {
  accept();
  asio::write(peer, asio::buffer(std::string("HTTP/1.1 400 Bad Request\r\n")));
  while (failures.empty()) io.run_one();
  EXPECT_FALSE(failures.front().by_peer);
}

TEST_F(PeerLinkTest, DestroyedWhileConnecting_ReportsNothingMore) {
  expect_quiet_end();
}

TEST_F(PeerLinkTest, DestroyedWhileAwaitingTheHello_ReportsNothingMore) {
  accept();
  send_hello();
  expect_quiet_end();
}

TEST_F(PeerLinkTest, DestroyedWhileSending_ReportsNothingMore) {
  bring_up();
  link->send(message(kQueueBytesMax));
  link->flush();
  link->send(message(1));
  expect_quiet_end();
}

TEST_F(PeerLinkTest, DestroyedWhilePausing_ReportsNothingMore) {
  bring_up();
  peer.close();
  while (failures.empty()) io.run_one();
  failures.clear();
  expect_quiet_end();
}

TEST_F(PeerLinkTest, DestroyedInLinkUp_ReportsNothingMore) {
  destroys_on_event = true;
  accept();
  send_hello();
  io.run();
  EXPECT_FALSE(link);
}

TEST_F(PeerLinkTest, DestroyedInLinkDown_ReportsNothingMore) {
  bring_up();
  destroys_on_event = true;
  peer.close();
  io.run();
  EXPECT_FALSE(link);
}

// While a node executes a long command, its event loop does not run.
TEST_F(PeerLinkTest, ShortMessages_NeedNoEventLoop) {
  bring_up();
  for (int i = 0; i < 3; ++i) {
    link->send(wire::Alive{Term(1), true});
    link->flush();
    EXPECT_FALSE(link->is_sending());
  }
}

}  // namespace
}  // namespace holdfast::server
