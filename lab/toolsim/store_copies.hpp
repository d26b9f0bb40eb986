#pragma once

#include "sim/world.hpp"

namespace holdfast::sim {

// Archives and backs up a store while slots move. It checks each backup, and the archived states
// around each slot handover. No slot may have two owners. A slot may have none only during a
// handover, and the target shard must then have a complete ("sealed") copy of it.
class StoreCopies {
 public:
  explicit StoreCopies(World& world);

  // Begins a backup, unless the last one still runs.
  void back_up();
  // Begins a backup, and suspends it a few times. During each suspension it calls `move`, which
  // should move a slot.
  void back_up_around(const std::function<void()>& move);
  void suspend_archiver(Duration time) { archiver_.suspend_until(world_.now() + time); }
  // Ends the tools, and checks what they have written.
  void finish(std::vector<MoveMonitor::Release> releases);

 private:
  void check_backup();

  World& world_;
  ToolProcess& archiver_;
  ToolProcess* backup_ = nullptr;
};

}  // namespace holdfast::sim
