#pragma once

#include "toolsim/sharded_world.hpp"

namespace holdfast::sim {

// Keeps an archive and makes backups of a store while its slots change their owners. In each
// backup, and at the moments of the changes in the archive, no slot may have two owners.
class StoreCopies {
 public:
  StoreCopies(ShardedWorld& world, Counters& counters);

  // Begins a backup, unless the last one still runs.
  void back_up();
  void note_gift(std::uint64_t time_ms) { gift_times_ms_.push_back(time_ms); }
  // Ends the tools, and checks what they have written.
  void finish();

 private:
  void check_backup();

  ShardedWorld& world_;
  Counters& counters_;
  ToolProcess& archiver_;
  ToolProcess* backup_ = nullptr;
  std::vector<std::uint64_t> gift_times_ms_;
};

}  // namespace holdfast::sim
