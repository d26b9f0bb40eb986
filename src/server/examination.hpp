#pragma once

#include <optional>
#include <string>
#include <vector>

#include "node/core/exit.hpp"
#include "node/core/options.hpp"

// Finds out whether a server can start on this machine. Nothing here changes a file or accepts a
// connection. REQUIRES: node::check() accepts the options.
namespace holdfast::server {

struct Remark {
  std::string text;                     // one line for the operator
  std::optional<node::Exit> exit = {};  // how a start would fail; nullopt for a mere warning
};

// Examines the addresses, the certificates, the data folder and the memory. The node may be
// running.
std::vector<Remark> examine(const node::Options& options);

// Returns why a node's first start would fail, so that the caller can exit before creating a data
// folder. Returns nullopt if the folder was used before.
std::optional<Remark> obstacle_to_first_start(const node::Options& options);

// Whether a program listens at this address of this machine.
bool is_in_use(const Address& address);

}  // namespace holdfast::server
