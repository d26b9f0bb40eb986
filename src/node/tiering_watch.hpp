#pragma once

#include <set>

#include "base/running_median.hpp"
#include "health/tiering.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Collects the facts about data tiering, also while tiering is off.
class TieringWatch {
 public:
  explicit TieringWatch(Context& node) : node_(node) {}

  // This is meant to be called about twice a second.
  void update(Instant now, const replica::TieringStatus& status);
  // Leaves out the fields that are figures; see frontend::tiering_figures().
  health::TieringFacts facts(const replica::TieringStatus& status,
                             const health::MemoryFacts& memory) const;
  // Logs when a voter loses its room, and when it has it again. Each node does that for all voters,
  // because a node with a full disk may be unable to log.
  void log_rooms(const health::View& view);

 private:
  Context& node_;
  health::ColdReadMeter reads_;
  RunningMedian shared_disk_bytes_;  // one measurement of a busy disk can be far off
  std::set<NodeId> without_room_;
};

}  // namespace holdfast::node
