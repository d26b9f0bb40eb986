#include "server/net/peer_network.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/slot.hpp"
#include "server/net/peer_node.hpp"

namespace holdfast::server {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::Not;

constexpr std::uint64_t kCluster = 7;

wire::PeerMessage numbered(std::uint64_t n) {
  return raft::Message(raft::TimeoutNow{Term(n)});
}

// A node's PeerNetwork with its own event loop. Destroying it closes all of its sockets, as if the
// process had been killed.
class TestNode final : private Loop, public PeerNode {
 public:
  explicit TestNode(std::uint64_t number, std::uint64_t cluster = kCluster)
      : PeerNode(Loop::io, cluster, NodeId(number), {"client" + std::to_string(number), 1}),
        id(number) {}

  void peer_message(NodeId from, wire::PeerMessage message) override {
    received.insert(
        {from.value(), std::get<raft::TimeoutNow>(std::get<raft::Message>(message)).term});
  }
  std::optional<std::string> objection_to(const wire::Hello& hello,
                                          const wire::Hello* connected) override {
    const bool is_far = shard_of(hello.from) && node_in_shard(hello.from);
    return is_far ? std::nullopt : PeerNode::objection_to(hello, connected);
  }
  void peer_introduced(const wire::Hello& hello) override {
    if (!shard_of(hello.from)) PeerNode::peer_introduced(hello);
  }
  void peer_lost(NodeId peer) override {
    lost.push_back(peer.value());
    PeerNode::peer_lost(peer);
  }
  void send(std::uint64_t to, std::uint64_t n) { PeerNode::send(NodeId(to), numbered(n)); }
  bool has_received(std::uint64_t from, std::uint64_t n) const {
    return received.contains({from, Term(n)});
  }
  using Loop::io;

  NodeId id;
  std::set<std::pair<std::uint64_t, Term>> received;  // sender and number of each message
  std::vector<std::uint64_t> lost;                    // peers that were reported as lost
};

// A connection to a node's peer port, on which the test sends messages as any node.
class Caller {
 public:
  explicit Caller(const Address& address) : socket_(io_) {
    socket_.connect({asio::ip::make_address(address.host), address.port});
    socket_.non_blocking(true);
  }
  Caller(const TestNode& node, std::uint64_t from, const std::string& peer_address,
         std::uint64_t cluster = kCluster, std::uint64_t directory = 0)
      : Caller(node.address) {
    wire::Hello hello;
    hello.cluster = cluster;
    hello.directory = directory;
    hello.from = NodeId(from);
    hello.to = node.id;
    hello.client_address = "client:1";
    hello.peer_address = peer_address;
    send(wire::encode(hello));
  }

  void send(const std::string& bytes) { asio::write(socket_, asio::buffer(bytes)); }
  void send(std::uint64_t n) { send(wire::encode(numbered(n)).flatten()); }
  // Whether the node has closed the connection. Reads its answer first.
  bool is_closed() {
    read();
    return error_ == asio::error::eof || error_ == asio::error::connection_reset;
  }
  bool is_answered() {
    read();
    return has_answered_;
  }

 private:
  void read() {
    std::array<char, 4096> bytes;
    if (!error_ && socket_.read_some(asio::buffer(bytes), error_) > 0) has_answered_ = true;
    if (error_ == asio::error::would_block) error_.clear();
  }

  asio::io_context io_;
  tcp::socket socket_;
  ErrorCode error_;
  bool has_answered_ = false;
};

// Listens on an address, accepts one connection and sends nothing.
class SilentPeer {
 public:
  SilentPeer() : acceptor_(io_, tcp::endpoint(asio::ip::address_v4::loopback(), 0)), socket_(io_) {
    acceptor_.non_blocking(true);
  }
  Address address() const { return {"127.0.0.1", acceptor_.local_endpoint().port()}; }
  bool is_connected() {
    ErrorCode error;
    if (!socket_.is_open()) acceptor_.accept(socket_, error);
    return socket_.is_open();
  }
  // Whether the node has closed the connection.
  bool is_disconnected() {
    ErrorCode error;
    socket_.non_blocking(true);
    std::array<char, 4096> bytes;
    while (!error) socket_.read_some(asio::buffer(bytes), error);
    return error != asio::error::would_block;
  }
  void close() { socket_.close(); }

 private:
  asio::io_context io_;
  tcp::acceptor acceptor_;
  tcp::socket socket_;
};

class PeerNetworkTest : public testing::Test {
 protected:
  TestNode& node(std::uint64_t id) { return *nodes_.at(id); }
  TestNode& start(std::uint64_t id, std::uint64_t cluster = kCluster) {
    return *(nodes_[id] = std::make_unique<TestNode>(id, cluster));
  }
  void kill(std::uint64_t id) { nodes_.erase(id); }

  std::map<NodeId, Address> addresses() const {
    std::map<NodeId, Address> all;
    for (const auto& [id, node] : nodes_) all[node->id] = node->address;
    return all;
  }
  void start_cluster(std::uint64_t count) {
    for (std::uint64_t id = 1; id <= count; ++id) start(id);
    for (const auto& [id, node] : nodes_) node->set_members(addresses());
    for (std::uint64_t a = 1; a <= count; ++a) {
      for (std::uint64_t b = 1; b <= count; ++b) {
        if (a != b) expect_delivery(a, b);
      }
    }
  }

  // Runs all nodes until the condition holds. Returns false after 20 seconds.
  template <class Condition>
  [[nodiscard]] bool reaches(Condition condition) {
    const Instant deadline = now() + std::chrono::seconds(20);
    while (!condition()) {
      std::size_t ran = 0;
      for (const auto& [id, node] : nodes_) ran += node->io.run_until(Instant());
      if (ran == 0) nodes_.begin()->second->io.run_until(now() + std::chrono::milliseconds(1));
      if (now() > deadline) return false;
    }
    return true;
  }
  // Whether a message from node `a` arrives at node `b`.
  [[nodiscard]] bool delivers(std::uint64_t a, std::uint64_t b) {
    const std::uint64_t n = ++last_number_;
    return reaches([&] {
      node(a).send(b, n);
      return node(b).has_received(a, n);
    });
  }
  void expect_delivery(std::uint64_t a, std::uint64_t b) {
    EXPECT_TRUE(delivers(a, b)) << "node " << b << " receives messages from node " << a;
  }
  // Waits until node 1 has handled everything that was sent to it. Its loop handles events in
  // order, so it is sufficient to wait for one more message.
  void settle(Caller& caller, std::uint64_t from) {
    const std::uint64_t n = ++last_number_;
    caller.send(n);
    EXPECT_TRUE(reaches([&] { return node(1).has_received(from, n); }));
  }

  std::map<std::uint64_t, std::unique_ptr<TestNode>> nodes_;
  std::uint64_t last_number_ = 0;
};

TEST_F(PeerNetworkTest, AddedMember_ExchangesMessagesWithAllOthers) {
  start_cluster(2);
  start(3);
  for (const std::uint64_t id : {1, 2, 3}) node(id).set_members(addresses());
  expect_delivery(1, 3);
  expect_delivery(3, 1);
  expect_delivery(2, 3);
  expect_delivery(1, 2);
}

TEST_F(PeerNetworkTest, SameMembersAgain_KeepTheirConnections) {
  start_cluster(2);
  node(1).set_members(addresses());
  node(1).send(2, 1'000);
  EXPECT_TRUE(reaches([&] { return node(2).has_received(1, 1'000); }))
      << "the message would be lost with a new connection";
}

// After a long pause, a node reads the messages that have arrived before it checks its timeouts.
TEST_F(PeerNetworkTest, ReadArrived_DeliversMessagesWithoutTheEventLoop) {
  start_cluster(2);
  node(1).send(2, 1'000);
  node(2).network->read_arrived();
  EXPECT_TRUE(node(2).has_received(1, 1'000));
  expect_delivery(1, 2);
  kill(1);
  node(2).network->read_arrived();
  EXPECT_THAT(node(2).lost, ElementsAre(1u)) << "the end of the connection is noticed too";
}

TEST_F(PeerNetworkTest, RemovedMemberThatIsDown_IsForgotten) {
  start_cluster(2);
  kill(2);
  ASSERT_TRUE(reaches([&] { return !node(1).lost.empty(); }));
  SilentPeer peer;
  node(1).set_members({{NodeId(2), peer.address()}});
  ASSERT_TRUE(reaches([&] { return peer.is_connected(); }));
  EXPECT_FALSE(peer.is_disconnected());
  node(1).set_members({});
  EXPECT_TRUE(reaches([&] { return peer.is_disconnected(); }));
  EXPECT_FALSE(node(1).peers.client_address(NodeId(2)));
}

TEST_F(PeerNetworkTest, RemovedMemberThatIsConnected_IsAnsweredUntilItDisconnects) {
  start_cluster(2);
  node(1).set_members({});
  expect_delivery(2, 1);
  expect_delivery(1, 2);
  kill(2);
  EXPECT_TRUE(reaches([&] { return !node(1).peers.client_address(NodeId(2)); }));
  EXPECT_THAT(node(1).lost, Contains(2u));
}

TEST_F(PeerNetworkTest, MemberWithANewAddress_IsReachedThere) {
  start_cluster(2);
  kill(2);
  start(2);
  node(1).set_members(addresses());
  expect_delivery(1, 2);
}

TEST_F(PeerNetworkTest, NonMember_IsAnsweredAtTheAddressInItsHello) {
  start(1);
  start(9).set_members({{NodeId(1), node(1).address}});
  expect_delivery(9, 1);
  expect_delivery(1, 9);
  EXPECT_EQ(node(1).peers.client_address(NodeId(9)), (Address{"client9", 1}));
  kill(9);
  EXPECT_TRUE(reaches([&] { return !node(1).peers.client_address(NodeId(9)); }));
  EXPECT_THAT(node(1).lost, ElementsAre(9u));
}

TEST_F(PeerNetworkTest, NonMemberThatBecomesAMember_IsKeptWhenItDisconnects) {
  start(1);
  start(9).set_members({{NodeId(1), node(1).address}});
  expect_delivery(9, 1);
  node(1).set_members(addresses());
  expect_delivery(1, 9);
  kill(9);
  ASSERT_TRUE(reaches([&] { return !node(1).lost.empty(); }));
  EXPECT_TRUE(node(1).peers.client_address(NodeId(9)));
}

TEST_F(PeerNetworkTest, NonMembersOverTheLimit_AreRefusedUntilOneDisconnects) {
  start(1);
  std::list<Caller> callers;
  for (std::uint64_t id = 100; id < 164; ++id) {
    Caller& caller = callers.emplace_back(node(1), id, "127.0.0.1:1");
    settle(caller, id);
  }
  Caller late(node(1), 500, "127.0.0.1:1");
  EXPECT_TRUE(reaches([&] { return late.is_closed(); }));
  callers.pop_front();
  ASSERT_TRUE(reaches([&] { return !node(1).lost.empty(); }));
  Caller next(node(1), 501, "127.0.0.1:1");
  settle(next, 501);
}

// Kills: at the limit, a new connection replaces the oldest one, even if that belongs to a member.
TEST_F(PeerNetworkTest, ManyConnectionsOfANonMember_DoNotCloseThoseOfMembers) {
  start_cluster(2);
  std::list<Caller> callers;
  for (int i = 0; i < 300; ++i) settle(callers.emplace_back(node(1), 9, "127.0.0.1:1"), 9);
  EXPECT_THAT(node(1).lost, Not(Contains(2u)));
  EXPECT_THAT(node(2).lost, IsEmpty());
}

TEST_F(PeerNetworkTest, AllNodesOfTheLargestStore_StayConnected) {
  start_cluster(1);
  const SilentPeer elsewhere;
  std::map<NodeId, std::vector<Address>> far_nodes;
  for (std::uint64_t shard = 2; shard <= kShardsMax; ++shard) {
    for (std::uint64_t id = 1; id <= 9; ++id)
      far_nodes[far_node(ShardId(shard), NodeId(id))] = {elsewhere.address()};
  }
  node(1).network->connect_to(far_nodes);
  // The sockets share one event loop, so that the test stays within 1,024 open files.
  std::list<tcp::socket> sockets;
  for (const auto& far : far_nodes) {
    wire::Hello hello;
    hello.from = far.first;
    tcp::socket& socket = sockets.emplace_back(node(1).io.executor());
    socket.connect({asio::ip::address_v4::loopback(), node(1).address.port});
    const std::string bytes = wire::encode(hello) + wire::encode(numbered(1)).flatten();
    asio::write(socket, asio::buffer(bytes));
    ASSERT_TRUE(reaches([&] { return node(1).has_received(hello.from.value(), 1); }));
  }
  EXPECT_THAT(node(1).lost, IsEmpty());
}

TEST_F(PeerNetworkTest, InvalidHello_IsAnsweredAndRefused) {
  start_cluster(2);
  const std::string address = "127.0.0.1:1";
  const auto refused = [&](Caller caller) {
    return reaches([&] { return caller.is_closed(); }) && caller.is_answered();
  };
  EXPECT_TRUE(refused(Caller(node(1), 9, address, kCluster + 1))) << "another cluster";
  EXPECT_TRUE(refused(Caller(node(1), 1, address))) << "its own id";
  EXPECT_TRUE(refused(Caller(node(1), 0, address))) << "no id";
  EXPECT_TRUE(refused(Caller(node(1), 1 << 20, address))) << "no valid id";
  EXPECT_TRUE(refused(Caller(node(1), 9, "nowhere"))) << "no address";
  EXPECT_TRUE(refused(Caller(node(1), 2, address))) << "the id of a connected node";
  EXPECT_THAT(node(1).lost, IsEmpty());
  expect_delivery(1, 2);
}

TEST_F(PeerNetworkTest, KilledMember_IsReportedAsLostByAllOthers) {
  start_cluster(3);
  kill(2);
  EXPECT_TRUE(reaches([&] { return !node(1).lost.empty() && !node(3).lost.empty(); }));
  EXPECT_THAT(node(1).lost, Contains(2u));
  EXPECT_THAT(node(3).lost, Contains(2u));
  EXPECT_THAT(node(1).lost, Not(Contains(3u)));
}

TEST_F(PeerNetworkTest, OneOfSeveralConnectionsClosed_PeerIsNotReportedAsLost) {
  start(1);
  auto first = std::make_unique<Caller>(node(1), 2, "127.0.0.1:1");
  Caller second(node(1), 2, "127.0.0.1:1");
  settle(*first, 2);
  settle(second, 2);
  first.reset();
  settle(second, 2);
  EXPECT_THAT(node(1).lost, IsEmpty());
}

// Kills: messages are judged by the last hello with this id, whichever process sent it. A member
// whose disk was lost has joined again, while its old process still runs: the votes of that process
// would count.
TEST_F(PeerNetworkTest, PeerWithAnotherDataFolder_TakesThePlaceOfTheOldProcess) {
  start(1);
  Caller old(node(1), 2, "127.0.0.1:1", kCluster, 20);
  settle(old, 2);
  Caller replacement(node(1), 2, "127.0.0.1:1", kCluster, 21);
  settle(replacement, 2);
  EXPECT_TRUE(reaches([&] { return old.is_closed(); }));
  EXPECT_FALSE(replacement.is_closed());
  EXPECT_THAT(node(1).lost, IsEmpty());
}

TEST_F(PeerNetworkTest, PeerThatIsReachedAtANewAddress_TakesThePlaceOfTheOldProcess) {
  start(1);
  Caller old(node(1), 2, "127.0.0.1:1", kCluster, 20);
  settle(old, 2);
  start(2);
  node(1).set_members(addresses());
  EXPECT_TRUE(reaches([&] { return old.is_closed(); }));
  expect_delivery(1, 2);
}

TEST_F(PeerNetworkTest, ConnectionClosedWithoutAHello_NoPeerIsReportedAsLost) {
  start_cluster(2);
  { Caller silent(node(1).address); }
  Caller later(node(1), 9, "127.0.0.1:1");
  settle(later, 9);
  EXPECT_THAT(node(1).lost, IsEmpty());
}

// Node 2 accepts the connection but never sends a hello. Node 1 is still waiting for it when node 2
// closes the connection.
TEST_F(PeerNetworkTest, ConnectionClosedBeforeTheHello_PeerIsReportedAsLost) {
  SilentPeer peer;
  start(1).set_members({{NodeId(2), peer.address()}});
  ASSERT_TRUE(reaches([&] { return peer.is_connected(); }));
  EXPECT_THAT(node(1).lost, IsEmpty());
  peer.close();
  EXPECT_TRUE(reaches([&] { return !node(1).lost.empty(); }));
}

TEST_F(PeerNetworkTest, PeerKilledWhileCutOff_IsNotReportedAsLost) {
  start_cluster(3);
  node(1).network->cut({NodeId(2)});
  kill(2);
  ASSERT_TRUE(reaches([&] { return !node(3).lost.empty(); }));
  settle(*std::make_unique<Caller>(node(1), 9, "127.0.0.1:1"), 9);
  EXPECT_THAT(node(1).lost, Not(Contains(2u)));
}

}  // namespace
}  // namespace holdfast::server
