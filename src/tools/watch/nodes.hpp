#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>
#include <vector>

#include "tools/common/environment.hpp"

namespace holdfast::tools::watching {

// The feed does not tell all that has happened, so the reader must begin again with the state.
struct TrackLost : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Sends the commands of a watch to any node, which needs no rights of an operator.
class Nodes {
 public:
  // `timeout` is for the first answer. Once a node has served, a call goes on until it is
  // interrupted.
  Nodes(Cluster& cluster, std::uint32_t database, Duration timeout)
      : cluster_(cluster), select_{"SELECT", std::to_string(database)}, patience_(timeout) {}

  // Sends a pipeline, and returns its replies. Throws an error reply, except WRONGTYPE, as Failure.
  // Throws TrackLost if another cluster has taken the place of the old one, as after a restore.
  // REQUIRES: the commands may be executed several times.
  std::vector<resp::Value> call_all(std::vector<Words> commands);
  resp::Value call(const Words& words) { return std::move(call_all({words}).front()); }
  // Tries each node at most once. Returns false if none has served.
  bool try_call(const Words& words);

 private:
  std::vector<resp::Value> exchange(std::vector<Words> commands, Duration patience);

  Cluster& cluster_;
  Words select_;
  Duration patience_;
};

}  // namespace holdfast::tools::watching
