#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/import/link.hpp"
#include "cli/watch.hpp"

namespace holdfast::cli::watching {

using client::Clock;
using Words = std::vector<std::string>;

// Sends commands to one node after another, until one of them serves. Unlike importing::Cluster,
// it needs no rights of an operator, and leaves a node that hangs within seconds.
class AnyNode {
 public:
  explicit AnyNode(const WatchOptions& options);

  // Sends a pipeline, and returns its replies. Throws an error reply, except WRONGTYPE, as Failure.
  // Once a node has served, it tries until the user interrupts it.
  // REQUIRES: the commands may be executed several times.
  std::vector<resp::Value> call_all(const std::vector<Words>& commands);
  resp::Value call(const Words& words) { return std::move(call_all({words}).front()); }
  // Tries each node at most once, even after an interruption. Returns false if none has served.
  bool try_call(const Words& words);

 private:
  // These three throw LinkLost.
  std::vector<resp::Value> attempt(const std::vector<Words>& commands);
  std::vector<resp::Value> exchange(const std::vector<Words>& commands);
  void connect();
  void learn_members();

  const WatchOptions& options_;
  std::vector<Address> addresses_;  // the first one is in use
  std::optional<client::Connection> connection_;
  bool has_been_served_ = false;
};

}  // namespace holdfast::cli::watching
