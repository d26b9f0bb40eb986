#pragma once

#include <map>

#include "sim/cluster.hpp"

namespace holdfast::sim {

class World;

// Moves slots between shards, and inspects each shard's state after every event. It checks that no
// slot has two owners, and that the target of a move receives exactly the keys that the source
// froze. During the fault phase, it injects extra faults when a shard applies a log entry of a
// move.
class MoveMonitor {
 public:
  struct Release {
    ShardId shard;
    Index index;  // index of the entry that released the slots, or slightly higher
    std::uint64_t time_ms = 0;
  };

  explicit MoveMonitor(World& world);

  // Sends a SHARD PLAN that moves the key's slot to `to` and replaces any earlier plan. Returns
  // whether the command was acknowledged.
  bool plan(const std::string& key, ShardId to);
  // Starts to move the key's slot to a random other shard, and waits up to 2 s for it to arrive.
  void move(const std::string& key);
  // Waits until all planned moves have finished, and their sources have deleted the moved keys.
  void await_end();
  // Registers a key whose slot operate_shards() moves repeatedly if Plan::has_moves is set.
  void keep_moving(std::string key) { moving_keys_.push_back(std::move(key)); }
  const std::vector<std::string>& moving_keys() const { return moving_keys_; }
  // Disables all checks. A workload calls this before it loses data on purpose.
  void give_up() { has_given_up_ = true; }
  // World calls follow() to register a shard's cluster, and look() to check all shards' states.
  void follow(Cluster& cluster);
  void look();

  const std::vector<Release>& releases() const { return releases_; }
  bool is_moving(std::uint16_t slot) const;
  // Returns zero if the old owner has released the slot and the new one has not activated it yet.
  ShardId owner_of(std::uint16_t slot) const;
  // Returns the owner of the key's slot, or kHomeShard while the slot has no owner.
  ShardId owner_of(std::string_view key) const;

 private:
  // The newest state that any node of a shard has had.
  struct Seen {
    Cluster* cluster = nullptr;
    std::uint64_t revision = 0;
    Index applied = {};
    kv::SlotMap slots = {};
    SlotSet owned = {};
    std::optional<kv::Outgoing> outgoing = {};
    Index incoming_step = {};
    std::uint64_t chunks = 0;
    bool is_sealed = false;
  };
  struct Frozen {
    std::uint64_t digest = 0;
    std::uint64_t timeless_digest = 0;
    std::uint64_t revision = 0;
  };

  bool is_at_rest(ShardId shard) const;
  void follow_source(ShardId shard, const kv::StateMachine& state, Seen& seen);
  void follow_target(ShardId shard, const kv::StateMachine& state, Seen& seen);
  void follow_owners(ShardId shard, const kv::StateMachine& state, Seen& seen);
  void aim_at(const std::string& entry, ShardId source, ShardId target, double chance = 0.08);

  World& world_;
  Rng rng_;
  std::map<ShardId, Seen> seen_;
  std::map<std::pair<ShardId, Index>, Frozen> frozen_;  // by source shard and kv::Outgoing::step
  std::vector<Release> releases_;
  std::vector<std::string> moving_keys_;
  bool is_busy_ = false;  // a workload is in move()
  bool has_given_up_ = false;
  bool has_offsets_ = false;  // a shard has had a clock offset, so moves may change the keys' times
};

}  // namespace holdfast::sim
