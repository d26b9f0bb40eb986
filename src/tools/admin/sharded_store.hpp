#pragma once

#include <functional>

#include "client/shard_map.hpp"
#include "kv/shards/shard_recovery.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::tools {

using ListedShard = client::ShardMap::Shard;

bool is_serving(const ListedShard& shard);
bool has_connected_node(const ListedShard& shard);
inline bool is_stopped(const ListedShard& shard) {
  return !shard.fields.text("stopped").empty();
}
inline bool is_stopped_as(const ListedShard& shard, kv::StopReason reason) {
  return shard.fields.text("stopped") == kv::name_of(reason);
}
// Runs `steps`, the rest of a command that has already changed the store. A failure is rethrown
// with the kind kUnknown, because the usual kFailed (exit code 1) promises that nothing changed.
void after_first_change(const std::function<void()>& steps);

// Gives one `holdfast shard` command access to the store, and tracks the command's deadline.
class ShardedStore {
 public:
  using ShardMap = client::ShardMap;

  ShardedStore(Environment& environment, Cluster& entry, Duration timeout)
      : environment_(environment), entry_(entry), timeout_(timeout) {}

  ShardMap look() const { return look(entry_); }
  ShardMap look(Cluster& cluster) const;
  // Fetches the shard map, once the node has applied all changes acknowledged before this call. The
  // rows of SHARD MOVES are stored in `moves`, unless that is null.
  ShardMap look_at_present(std::vector<Fields>* moves = nullptr) const;
  // Fetches the shard map, but gives newly started nodes a few seconds to learn each other's shard
  // ports.
  ShardMap look_when_connected(Cluster& cluster) const;

  // Like look_at_present(), but throws if the contacted cluster is not a member of the store: it
  // has not been added yet, has been replaced, or is a home shard (shard 1) that the other shards
  // don't list. `allows_unlisted` permits the last case for a home shard restored from a backup,
  // because `shard add` can build a new store on it.
  ShardMap look_from_member(bool allows_unlisted = false) const;

  // Sends an idempotent command to any node of the shard.
  resp::Value demand(ShardId shard, const Words& words) const;
  resp::Value demand(Cluster& cluster, const Words& words) const;

  // await_agreement() waits until `is_done` holds and all running nodes agree on the slots and the
  // catalog. Shards for which `matters` returns false may be down.
  using Selection = std::function<bool(const ListedShard&)>;
  ShardMap await_agreement(const std::function<bool(const ShardMap&)>& is_done,
                           const Selection& matters) const;
  // Polls `obstacle` until it returns an empty string. After the timeout, throws a Failure with the
  // last string as its message.
  void await(const std::function<std::string()>& obstacle) const;

  void note_progress() { deadline_ = environment_.now() + timeout_; }
  bool is_overdue() const { return environment_.now() >= deadline_; }

 private:
  Attempts attempts() const {
    return {.patience = std::max(deadline_ - environment_.now(), Duration())};
  }

  Environment& environment_;
  Cluster& entry_;
  Duration timeout_;
  Instant deadline_ = environment_.now() + timeout_;
};

}  // namespace holdfast::tools
