#pragma once

#include <chrono>
#include <functional>
#include <stdexcept>
#include <string>
#include <vector>

#include "cli/demo/child_servers.hpp"
#include "client/clerk.hpp"

namespace holdfast::cli {

// Thrown if a cluster does not behave as expected. The text says what was expected and what was
// seen.
struct NotAsExpected : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// A cluster of server processes on loopback, for the demo. A function that waits
// throws NotAsExpected if it has waited too long.
class LocalCluster {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // The demo waits until an isolated node gives up on a request: a short timeout saves time.
  LocalCluster() : servers_(3, {}, {"--enable-fault-injection", "--request-timeout=2s"}, {}) {}

  ChildServers& servers() { return servers_; }
  client::Clerk clerk() const { return client::Clerk(servers_.endpoints(1)); }

  // Waits until all running nodes agree on a leader, and returns its id.
  int wait_for_leader();
  // Waits until all running nodes have applied the same log entries, and compares the digests of
  // their data.
  void wait_until_equal();
  client::NodeStatus status(int id) const;
  std::vector<int> others(int id) const;
  // Sends a command to one node and returns the reply as text, with "(error) " before an error.
  std::string ask(int id, const std::vector<std::string>& args) const;

 private:
  ChildServers servers_;
};

// Throws NotAsExpected with both texts unless the condition holds.
void expect(bool holds, const std::string& expected, const std::string& seen);
// Polls the condition until it holds. Throws NotAsExpected after `limit`.
void wait_until(const std::string& what, std::chrono::seconds limit,
                const std::function<bool()>& holds);
std::string milliseconds_since(LocalCluster::Time begin);
template <class T>
T expect_done(std::expected<T, client::ClerkError> result, const std::string& what) {
  expect(result.has_value(), what + " to succeed", result ? "" : result.error().text);
  return *std::move(result);
}

}  // namespace holdfast::cli
