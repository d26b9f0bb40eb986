#pragma once

#include <functional>

#include "client/shard_map.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::tools {

// The view that one command of `holdfast shard` has of the store, and its time.
class ShardedStore {
 public:
  using ShardMap = client::ShardMap;

  ShardedStore(Environment& environment, Cluster& entry, Duration timeout)
      : environment_(environment), entry_(entry), timeout_(timeout) {}

  ShardMap look() const { return look(entry_); }
  // The same when the node has applied all earlier changes, with the rows of SHARD MOVES if asked.
  ShardMap look_at_present(std::vector<Fields>* moves = nullptr) const;
  // Nodes that have only just started need a moment to tell each other their ports.
  ShardMap look_when_connected(Cluster& cluster) const;

  // Sends a command that may be repeated to any node of the shard.
  resp::Value demand(ShardId shard, const Words& words) const;
  resp::Value demand(Cluster& cluster, const Words& words) const;

  // Returns when the condition holds, and all nodes that are up know the same slots and catalog.
  // With `only`, the other shards may be down.
  ShardMap await_agreement(const std::function<bool(const ShardMap&)>& is_done,
                           ShardId only = {}) const;

  void note_progress() { deadline_ = environment_.now() + timeout_; }
  bool is_overdue() const { return environment_.now() >= deadline_; }

 private:
  ShardMap look(Cluster& cluster) const;
  Attempts attempts() const {
    return {.patience = std::max(deadline_ - environment_.now(), Duration())};
  }

  Environment& environment_;
  Cluster& entry_;
  Duration timeout_;
  Instant deadline_ = environment_.now() + timeout_;
};

}  // namespace holdfast::tools
