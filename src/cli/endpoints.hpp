#pragma once

#include <memory>
#include <vector>

#include "base/address.hpp"
#include "client/access.hpp"

namespace CLI {
class App;
}  // namespace CLI

namespace holdfast::cli {

// How a command connects to a cluster as a client.
struct Endpoints {
  std::vector<Address> addresses{{"127.0.0.1", 6379}};
  client::Access access;
};

// Adds --endpoints, and the options for the user, the password and TLS, to a command.
std::shared_ptr<Endpoints> add_endpoints(CLI::App& command);

}  // namespace holdfast::cli
