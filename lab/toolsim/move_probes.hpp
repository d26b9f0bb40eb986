#pragma once

#include "toolsim/move_monitor.hpp"

namespace holdfast::sim {

// Moves single slots of a store, and checks what must move with them.
class MoveProbes {
 public:
  MoveProbes(ShardedWorld& world, const MoveMonitor& moves, Counters& counters)
      : world_(world), moves_(moves), counters_(counters) {}

  // Fills slots that move often with collections, and with keys that expire meanwhile.
  void write_all_types();
  // Plans to move the key's slot to any other shard, and waits a while for that.
  void move(const std::string& key);
  // A request in a session is repeated at the new owner, and must not be executed again.
  void repeat_across_move();

  // These two are for the time after the faults. In the second one, a waiting client must be sent
  // on, and a subscriber at the target must see no event.
  void await_end_of_moves();
  void move_beside_listeners();
  // The source does not hear that its move has ended, and must not answer with the old value.
  void read_at_former_owner();

  ShardId owner_of(const std::string& key);
  ShardId other_than(ShardId shard);

 private:
  bool plan(const std::string& key, ShardId to);

  ShardedWorld& world_;
  const MoveMonitor& moves_;
  Counters& counters_;
  std::uint64_t probes_ = 0;
};

}  // namespace holdfast::sim
