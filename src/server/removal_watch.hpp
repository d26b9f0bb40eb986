#pragma once

#include <functional>
#include <thread>

#include "node/core/options.hpp"
#include "raft/types.hpp"

namespace holdfast::server {

// Finds out whether a node was removed before any member connected to it. Normally the other
// members notify a removed node. But a node that was only just added knows no other member yet, and
// after its removal none connects to it. So this thread asks the members named by --join every two
// seconds.
class RemovalWatch {
 public:
  // `added_at` is HardState::votes_from. `removed` is called at most once, on this object's thread.
  // REQUIRES: the options outlive this object.
  RemovalWatch(const node::Options& options, raft::Position added_at,
               std::function<void()> removed);

  // To be called when a member has connected to this node. `removed` may still be called once after
  // that.
  void stop() { thread_.request_stop(); }

 private:
  std::jthread thread_;
};

}  // namespace holdfast::server
