// Tests servers that use TLS and secrets, with the options that an operator gives them.
#include <fstream>

#include "client/leader_call.hpp"
#include "e2e/program.hpp"
#include "e2e/servers.hpp"
#include "paths.hpp"

namespace holdfast::e2e {
namespace {

using testing::HasSubstr;
using testing::Not;

class Security : public TemporaryFolder {};

// The cluster's own tests connect without TLS, so the servers allow that.
TEST_F(Security, ClusterWithTls_ServesEncryptedClientsAndTakesAnotherNode) {
  const std::string certs = path("certs");
  expect_exit(run("certs " + certs), 0, "node-1.crt");
  write("secret", "a secret\n");
  Servers cluster({"--allow-plaintext", "--cluster-secret-file=" + path("secret"),
                   "--tls-cert-file=" + certs + "/node-1.crt",
                   "--tls-key-file=" + certs + "/node-1.key",
                   "--tls-ca-cert-file=" + certs + "/ca.crt", "--tls-auth-clients=optional"});
  const std::string access = " --tls-ca-cert-file=" + certs + "/ca.crt" + cluster.endpoints();
  expect_exit(run("put k v" + access), 0, "");
  expect_exit(run("get k" + access), 0, "v");
  expect_exit(run("member list" + access), 0, "voter");
  EXPECT_EQ(run("get k --tls" + cluster.endpoints() + " --timeout 1").code, 1)
      << "the operating system does not trust this authority";

  const int id = cluster.servers().add();
  cluster.servers().start(id, {"--join=" + cluster.servers().client_address(1).to_string()});
  cli::wait_until("the new node to serve", std::chrono::seconds(30), [&] {
    return cluster.ask(id, {"GET", "k"}) == "v";
  });
}

TEST_F(Security, CertificateOfAnotherNode_ServerDoesNotStart) {
  const std::string certs = path("certs");
  run("certs " + certs);
  const std::string options = "server --listen 127.0.0.1:0 --peer-listen 127.0.0.1:0 --data " +
                              path("data") + " --tls-cert-file " + certs +
                              "/node-2.crt --tls-key-file " + certs +
                              "/node-2.key --tls-ca-cert-file " + certs + "/ca.crt";
  expect_exit(run(options), 2, "must have 'node-1'");
}

TEST_F(Security, PeersPortForOtherMachines_NeedsAProof) {
  expect_exit(run("server --peer-listen 0.0.0.0:0 --data " + path("data")), 2,
              "--cluster-secret-file FILE");
}

TEST_F(Security, Password_IsNotInTheProcessList) {
  cli::LocalCluster cluster(1, {"--password=the-password"}, tested_binary());
  cluster.servers().start(1);
  cli::wait_until("the server to start", std::chrono::seconds(20), [&] {
    return cluster.ask(1, {"AUTH", "the-password"}) == "OK";
  });
  auto client = Servers::connect_to(cluster.servers().client_address(1));
  EXPECT_EQ(ask(client, {"AUTH", "the-password"}), "OK");
  const std::string info = ask(client, {"INFO", "server"});
  const std::string label = "process_id:";
  const auto at = info.find(label) + label.size();
  std::ifstream file("/proc/" + info.substr(at, info.find('\r', at) - at) + "/cmdline");
  const std::string command_line(std::istreambuf_iterator<char>(file), {});
  EXPECT_THAT(command_line, HasSubstr("--password=xxx"));
  EXPECT_THAT(command_line, Not(HasSubstr("the-password")));
}

// Uses the C++ client as a program does that was written against the first release.
TEST(ClientOfTheFirstRelease, PasswordInPlaceOfAnAccess_IsSent) {
  using client::LeaderCall;
  static_assert(LeaderCall::Error::Kind::kNotDone != LeaderCall::Error::Kind::kUnfinished);
  const std::string password = "open sesame";
  cli::ChildServers servers(3, {"--password=" + password}, tested_binary());
  servers.start_all();

  LeaderCall call(servers.endpoints(), password, soon());
  call.watch_with(LeaderCall::Watch([](const Address*) { return true; }));
  EXPECT_FALSE(call.ask_who_answered());
  ASSERT_TRUE(call.run({"SET", "k", "v"}));
  const auto id = static_cast<int>(call.ask_who_answered().value().number("id"));

  const Address node = servers.client_address(id);
  EXPECT_TRUE(client::ask_node(node, password, {"PING"}, kPatience));
  EXPECT_TRUE(client::ask_status(node, "open sesame", kPatience));
  EXPECT_TRUE(client::ask_status_and_digest(node, password));
  EXPECT_EQ(client::ask_members(node, password).value().size(), 3U);
  EXPECT_THAT(client::ask_status(node, {}, kPatience).error(), testing::HasSubstr("NOAUTH"));

  servers.kill9(id);
  EXPECT_FALSE(call.ask_who_answered());
}

}  // namespace
}  // namespace holdfast::e2e
