// Attacks on the ports of a node whose connections are secured, and that its friends still get in.
#include "server/security.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/connection.hpp"
#include "server/net/peer_node.hpp"
#include "tls/certificates.hpp"
#include "tls/custom_certificate.hpp"

namespace holdfast::server {
namespace {

using client::Connection;
using testing::HasSubstr;

client::Clock::time_point time_limit() {
  return client::Clock::now() + std::chrono::seconds(20);
}

Security by_secret(const std::string& secret) {
  return {.context = tls::Context::from_secret(secret), .files = std::nullopt};
}

Security by_certificate(const tls::Files& files, tls::Demand demand = tls::Demand::kRequired) {
  return {.context = *tls::Context::from_files(files, demand), .files = files, .demand = demand};
}

class SecuredNode final : private Loop, public PeerNode {
 public:
  SecuredNode(std::uint64_t id, std::optional<Security> security)
      : PeerNode(Loop::io, 7, NodeId(id), {"127.0.0.1", 1}, std::move(security)) {}

  std::optional<std::string> objection_to(const wire::Hello& hello,
                                          const wire::Hello* connected) override {
    ++hellos;
    return PeerNode::objection_to(hello, connected);
  }
  void peer_message(NodeId, wire::PeerMessage message) override {
    if (const auto* forward = std::get_if<wire::Forward>(&message)) {
      received += forward->batch.view();
    }
  }
  void peer_link_reset(NodeId) override { ++resets; }
  using Loop::io;

  int hellos = 0;  // that the node has read
  int resets = 0;  // connections to peers that were opened or failed
  std::string received;
};

// Runs the nodes until the condition holds. Returns whether it did.
template <class Condition>
bool reaches(std::initializer_list<SecuredNode*> nodes, Condition condition) {
  const Instant deadline = now() + std::chrono::seconds(20);
  while (now() < deadline) {
    if (condition()) return true;
    for (SecuredNode* node : nodes) {
      node->io.run_until(now() + std::chrono::milliseconds(1));
    }
  }
  return false;
}

// Whether a large message of the first node arrives at the second one.
bool talk(SecuredNode& from, SecuredNode& to) {
  const std::map<NodeId, Address> members{{NodeId(1), from.address}, {NodeId(2), to.address}};
  from.set_members(members);
  to.set_members(members);
  const auto is_connected = [&] { return from.network->is_connected(NodeId(2)); };
  if (!reaches({&from, &to}, is_connected)) return false;
  const std::string text(3 << 20, 'x');
  Instant next;
  return reaches({&from, &to}, [&] {
    // Large messages travel on a second connection, which may not be up yet, so this one is
    // repeated.
    if (now() >= next) {
      from.send(NodeId(2), wire::Forward{Term(1), Payload(text)});
      next = now() + std::chrono::milliseconds(500);
    }
    return to.received.starts_with(text);
  });
}

std::string hello_of_node_2() {
  wire::Hello hello;
  hello.from = NodeId(2);
  hello.to = NodeId(1);
  hello.cluster = 7;
  hello.peer_address = "127.0.0.1:1";
  return wire::encode(hello);
}

// Connects to node 1 and says that it is node 2. Returns the number of hellos that the node has
// read when it has closed the connection.
int hellos_of_stranger(const Security& node_1, const tls::Context* stranger) {
  SecuredNode node(1, node_1);
  auto connection = Connection::connect(node.address, time_limit(), stranger);
  if (!connection) return node.hellos;
  static_cast<void>(connection->send_bytes(hello_of_node_2(), time_limit()));
  const auto is_closed = [&] {
    const auto reply = connection->receive(client::Clock::now());
    return reply || reply.error().find("timed out") == std::string::npos;
  };
  EXPECT_TRUE(reaches({&node}, is_closed));
  return node.hellos;
}

TEST(SecurePeers, SameSecret_MessagesArrive) {
  SecuredNode one(1, by_secret("a"));
  SecuredNode two(2, by_secret("a"));
  EXPECT_TRUE(talk(one, two));
}

TEST(SecurePeers, Certificates_MessagesArrive) {
  tls::Certificates certificates;
  SecuredNode one(1, by_certificate(certificates.issue("node-1")));
  SecuredNode two(2, by_certificate(certificates.issue("node-2")));
  EXPECT_TRUE(talk(one, two));
}

TEST(SecurePeers, WhileTheClusterChangesToTls_MessagesArrive) {
  Security security = by_secret("a");
  security.allows_plaintext = true;
  SecuredNode secured(1, security);
  SecuredNode plain(2, std::nullopt);
  EXPECT_TRUE(talk(secured, plain));
  SecuredNode one(1, security);
  SecuredNode strict(2, by_secret("a"));
  EXPECT_TRUE(talk(one, strict));
}

TEST(SecurePeers, Strangers_AreNotHeard) {
  const tls::Context other = tls::Context::from_secret("b");
  EXPECT_EQ(hellos_of_stranger(by_secret("a"), nullptr), 0) << "without TLS";
  EXPECT_EQ(hellos_of_stranger(by_secret("a"), &other), 0) << "with another secret";

  tls::Certificates certificates;
  const Security node_1 = by_certificate(certificates.issue("node-1"));
  EXPECT_EQ(hellos_of_stranger(node_1, nullptr), 0) << "without TLS";
  const auto client =
      tls::Context::from_files(certificates.issue("default"), tls::Demand::kRequired);
  EXPECT_EQ(hellos_of_stranger(node_1, &*client), 0) << "with the certificate of a client";
}

TEST(SecurePeers, CertificateOfAnotherNode_IsRefusedBothWays) {
  tls::Certificates certificates;
  SecuredNode one(1, by_certificate(certificates.issue("node-1")));
  SecuredNode pretender(2, by_certificate(certificates.issue("node-3")));
  const std::map<NodeId, Address> members{{NodeId(1), one.address}, {NodeId(2), pretender.address}};
  one.set_members(members);
  pretender.set_members(members);
  one.resets = pretender.resets = 0;
  EXPECT_TRUE(reaches({&one, &pretender}, [&] { return one.resets > 4 && pretender.resets > 4; }));
  EXPECT_EQ(one.hellos, 0);
  EXPECT_FALSE(one.network->is_connected(NodeId(2)));
}

TEST(OwnAccess, CertificateForServersOnly_IsNotShownWhenJoining) {
  tls::Certificates certificates;
  node::Options options;
  options.tls = certificates.issue("node-1");
  const tls::CustomCertificate own({.purposes = "serverAuth"});
  std::ofstream(options.tls.certificate) << own.pem();
  std::ofstream(options.tls.authorities) << own.pem();
  std::ofstream(options.tls.key) << own.key();
  options.client_certificates = tls::Demand::kOptional;
  EXPECT_EQ(own_access(options).value().tls->shared()->contents.certificate, "");
  options.client_certificates = tls::Demand::kRequired;
  const auto access = own_access(options);
  ASSERT_FALSE(access);
  EXPECT_THAT(access.error(), HasSubstr("clientAuth"));
}

class ClientsPort : public testing::Test {
 protected:
  // Accepts connections of clients, and closes them.
  void listen(const Security& security) {
    tcp::acceptor acceptor(io_, tcp::endpoint(asio::ip::address_v4::loopback(), 0));
    address_ = {"127.0.0.1", acceptor.local_endpoint().port()};
    transport_.emplace(io_.get_executor(), std::move(acceptor), "a client", security,
                       [this](const Channel& channel) { name_ = channel.session->peer_name(); });
    transport_->start();
  }

  tls::Certificates certificates_;
  asio::io_context io_;
  std::optional<Transport> transport_;
  Address address_;
  std::string name_ = "nobody";  // of the last client that got in
};

TEST_F(ClientsPort, WithoutTls_ClientIsToldWhy) {
  listen(by_certificate(certificates_.issue("node-1"), tls::Demand::kNone));
  auto client = Connection::connect(address_, time_limit());
  ASSERT_TRUE(client->send({"PING"}, time_limit()));
  EXPECT_THAT(std::get<resp::Value::Error>(client->receive(time_limit())->value).text,
              HasSubstr("speaks TLS"));
}

TEST_F(ClientsPort, ClientCertificate_NamesTheClient) {
  listen(by_certificate(certificates_.issue("node-1")));
  const auto context = tls::Context::from_files(certificates_.issue("app"), tls::Demand::kRequired);
  const auto client = Connection::connect(address_, time_limit(), &*context);
  ASSERT_TRUE(client) << client.error();
  for (const auto end = time_limit(); name_ == "nobody" && client::Clock::now() < end;) {
    io_.restart();  // it stops as soon as there is nothing to do
    io_.run_one_for(std::chrono::milliseconds(10));
  }
  EXPECT_EQ(name_, "app");
}

// A client that trusts the second authority only gets in once the node uses the new certificate.
TEST_F(ClientsPort, NewCertificate_IsUsedWithoutARestart) {
  const tls::Files files = certificates_.issue("node-1");
  listen(by_certificate(files, tls::Demand::kNone));
  tls::Certificates others;
  const auto context =
      tls::Context::from_files({.authorities = others.authorities()}, tls::Demand::kRequired);
  EXPECT_FALSE(Connection::connect(address_, time_limit(), &*context));

  const tls::Files renewed = others.issue("node-1");
  for (const auto& [from, to] :
       {std::pair(renewed.certificate, files.certificate), std::pair(renewed.key, files.key)}) {
    std::filesystem::copy_file(from, to, std::filesystem::copy_options::overwrite_existing);
  }
  bool is_renewed = false;
  for (const auto end = time_limit(); !is_renewed && client::Clock::now() < end;) {
    is_renewed = Connection::connect(address_, time_limit(), &*context).has_value();
  }
  EXPECT_TRUE(is_renewed);
}

// Kills: connections are accepted in batches, and push the earlier ones out before their first
// step.
TEST_F(ClientsPort, BurstOfConnections_AllGetAnAnswer) {
  tcp::acceptor acceptor(io_, tcp::endpoint(asio::ip::address_v4::loopback(), 0));
  std::vector<tcp::socket> burst;
  while (burst.size() < 300) {
    burst.emplace_back(io_).connect(acceptor.local_endpoint());
    asio::write(burst.back(), asio::buffer("PING\r\n", 6));
  }
  transport_.emplace(
      io_.get_executor(), std::move(acceptor), "a client",
      by_certificate(certificates_.issue("node-1"), tls::Demand::kNone), [](const Channel&) {},
      128);
  transport_->start();
  for (tcp::socket& socket : burst) {
    char first = 0;
    ErrorCode error;
    socket.read_some(asio::buffer(&first, 1), error);
    ASSERT_EQ(first, '-') << error.message();
  }
}

// Strangers who open connections and say nothing keep nobody out.
TEST_F(ClientsPort, SilentConnections_MakeRoom) {
  listen(by_certificate(certificates_.issue("node-1"), tls::Demand::kNone));
  std::vector<Connection> silent;
  for (int i = 0; i < 300; ++i) silent.push_back(*Connection::connect(address_, time_limit()));
  const auto context = tls::Context::from_files({.authorities = certificates_.authorities()},
                                                tls::Demand::kRequired);
  EXPECT_TRUE(Connection::connect(address_, time_limit(), &*context));
}

// Kills: one host that opens many connections ends the handshakes of all others.
TEST_F(ClientsPort, ManyConnectionsOfOneHost_LeaveThoseOfOthersOpen) {
  listen(by_certificate(certificates_.issue("node-1"), tls::Demand::kNone));
  const auto connect_from = [&](const char* host) {
    tcp::socket socket(io_);
    socket.open(tcp::v4());
    socket.bind({asio::ip::make_address(host), 0});
    socket.connect({asio::ip::make_address(address_.host), address_.port});
    return socket;
  };
  tcp::socket other = connect_from("127.0.0.2");
  std::vector<tcp::socket> many;
  for (int i = 0; i < 300; ++i) many.push_back(connect_from("127.0.0.1"));
  const auto read = [](tcp::socket& socket) {
    char byte = 0;
    ErrorCode error;
    socket.read_some(asio::buffer(&byte, 1), error);
    return error;
  };
  EXPECT_EQ(read(many[100]), asio::error::eof) << "the oldest ones are closed";
  other.non_blocking(true);
  EXPECT_EQ(read(other), asio::error::would_block);
}

}  // namespace
}  // namespace holdfast::server
