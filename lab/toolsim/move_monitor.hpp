#pragma once

#include <map>

#include "toolsim/sharded_world.hpp"

namespace holdfast::sim {

// Looks at the state of each shard after each event. It checks that no slot has two owners, and
// that each step of a move brings exactly the keys that were frozen. While faults last, it aims
// further ones at the entries of the moves.
class MoveMonitor {
 public:
  struct Release {
    ShardId shard;
    Index index;  // of its entry, or of one soon after it
    std::uint64_t time_ms = 0;
  };

  MoveMonitor(ShardedWorld& world, Counters& counters);

  const std::vector<Release>& releases() const { return releases_; }
  bool is_moving(std::uint16_t slot) const;
  ShardId owner_of(std::uint16_t slot) const;  // zero between the release and the activation

 private:
  // The newest state that any node of a shard has had.
  struct Seen {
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

  void look();
  void follow_source(ShardId shard, const kv::StateMachine& state, Seen& seen);
  void follow_target(ShardId shard, const kv::StateMachine& state, Seen& seen);
  void follow_owners(ShardId shard, const kv::StateMachine& state, Seen& seen);
  void aim_at(const std::string& entry, ShardId source, ShardId target, double chance = 0.08);

  ShardedWorld& world_;
  Counters& counters_;
  Rng rng_;
  std::map<ShardId, Seen> seen_;
  std::map<std::pair<ShardId, Index>, Frozen> frozen_;  // by source and step
  std::vector<Release> releases_;
};

}  // namespace holdfast::sim
