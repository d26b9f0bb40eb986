#pragma once

#include <map>

#include "sim/cluster.hpp"

namespace holdfast::sim {

class World;

// Moves slots, and looks at the state of each shard after each event. It checks that no slot has
// two owners, and that each step of a move brings exactly the keys that were frozen. While faults
// last, it aims further ones at the entries of the moves.
class MoveMonitor {
 public:
  struct Release {
    ShardId shard;
    Index index;  // of its entry, or of one soon after it
    std::uint64_t time_ms = 0;
  };

  explicit MoveMonitor(World& world);

  // Replaces the store's plan by one that moves the key's slot. Returns whether that is confirmed.
  bool plan(const std::string& key, ShardId to);
  // Plans to move the key's slot to any other shard, and waits up to 2 s for that.
  void move(const std::string& key);
  // Waits until the store's plan is carried out, and no keys are left behind.
  void await_end();
  // The operator of Plan::has_moves moves the slots of these keys again and again.
  void keep_moving(std::string key) { moving_keys_.push_back(std::move(key)); }
  const std::vector<std::string>& moving_keys() const { return moving_keys_; }
  // The workload is about to lose data on purpose, so nothing is checked any more.
  void give_up() { has_given_up_ = true; }
  // These two are for the world.
  void follow(Cluster& cluster);
  void look();

  const std::vector<Release>& releases() const { return releases_; }
  bool is_moving(std::uint16_t slot) const;
  ShardId owner_of(std::uint16_t slot) const;    // zero between the release and the activation
  ShardId owner_of(std::string_view key) const;  // the home shard instead of zero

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
  std::map<std::pair<ShardId, Index>, Frozen> frozen_;  // by source and step
  std::vector<Release> releases_;
  std::vector<std::string> moving_keys_;
  bool is_busy_ = false;  // a workload is in move()
  bool has_given_up_ = false;
};

}  // namespace holdfast::sim
