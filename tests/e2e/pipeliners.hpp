#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "base/address.hpp"
#include "cli/demo/local_cluster.hpp"

namespace holdfast::e2e {

// Clients that never send a request again: any error reply or broken connection fails the test.
// Each appends to a key of its own through one connection to one node, with several requests in
// flight.
class Pipeliners {
 public:
  // Starts `count` clients and distributes them over the nodes. Their keys begin with `name`.
  Pipeliners(const std::string& name, const std::vector<Address>& nodes, int count);
  ~Pipeliners();

  int acknowledged() const;
  // Waits for the last replies and stops the clients. Checks that none of them saw an error, and
  // that every append is there once and in order.
  void stop_and_check(cli::LocalCluster& cluster);
  // The longest time that any of them waited for its next reply.
  std::chrono::milliseconds longest_pause() const;

 private:
  struct Client;
  std::vector<std::unique_ptr<Client>> clients_;
};

}  // namespace holdfast::e2e
