#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "cli/demo/local_cluster.hpp"
#include "client/clerk.hpp"
#include "client/connection.hpp"
#include "paths.hpp"

namespace holdfast::e2e {

// A running cluster of server processes that has a leader. The destructor fails the test if a
// server has logged a failed CHECK or the report of a sanitizer.
class Servers : public cli::LocalCluster {
 public:
  explicit Servers(std::vector<std::string> args = {}, int count = 3);
  ~Servers();

  client::Connection connect(int id) { return connect_to(servers().client_address(id)); }
  static client::Connection connect_to(const Address& address);

  // Lists the nodes in the format of --cluster.
  static std::string members_of(cli::LocalCluster& cluster);
  // Returns " --endpoints …" with the addresses of all nodes, for a command line.
  std::string endpoints() { return endpoints_option(servers().endpoints()); }
  static std::string endpoints_option(const std::vector<Address>& addresses);

  // Returns everything that the node has logged so far. A running node logs in the background, so
  // use wait_for_log() for a line that must be there.
  std::string log_of(int id);
  void wait_for_log(int id, const std::string& text);

  // On a busy machine another node may lead at any later time, except among SteadyServers.
  int leader_at_start = 0;

 protected:
  struct NotStarted {};
  Servers(NotStarted, std::vector<std::string> args)
      : LocalCluster(3, std::move(args), tested_binary()) {}
};

// Three servers with election timeouts of many seconds, so that the leader changes only when the
// test makes it change.
class SteadyServers : public Servers {
 public:
  SteadyServers();
};

// A limit for waiting, which only a test that fails will reach.
inline constexpr std::chrono::seconds kPatience(60);
client::Clock::time_point soon();
// Return the reply as text: "(error) …" for an error, "(no reply) …" if none came.
std::string ask(client::Connection& connection, const std::vector<std::string>& args);
std::string receive(client::Connection& connection);

// Stops clients that append "0;", "1;" … to keys of their own. Checks that each key has exactly the
// appends that were acknowledged, once and in order.
template <class Clients>
void stop_and_check_appends(cli::LocalCluster& cluster, const Clients& clients) {
  for (const auto& client : clients) client->thread.request_stop();
  for (const auto& client : clients) client->thread.join();
  auto clerk = cluster.clerk();
  for (const auto& client : clients) {
    EXPECT_EQ(client->failure, "");
    std::string expected;
    for (int i = 0; i < client->acknowledged; ++i) expected += std::to_string(i) + ";";
    const auto value = clerk.get(client->key);
    ASSERT_TRUE(value) << value.error().text;
    EXPECT_EQ(value->value_or(""), expected) << "what is in " << client->key;
  }
}

// Clients that append to keys of their own until they are stopped, each through a Clerk.
class Appenders {
 public:
  Appenders(const std::vector<Address>& endpoints, int count);
  ~Appenders();

  int acknowledged() const;
  // Stops the clients. Checks that each key has exactly the appends that were acknowledged, once
  // and in order.
  void stop_and_check(cli::LocalCluster& cluster);

 private:
  struct Client;
  std::vector<std::unique_ptr<Client>> clients_;
};

}  // namespace holdfast::e2e
