#pragma once

#include <cstdint>

#include "kv/core/call.hpp"

namespace holdfast::kv {

class StateMachine;

// Estimates what a request in the log costs a node with data tiering, before it is executed. A
// request for another shard has no demand here, and neither has a node's own entry.
struct ColdDemand {
  std::uint64_t work = 0;     // see cold_work_of(); also for writing its long arguments to the disk
  std::uint64_t scripts = 0;  // these may use further values, which they don't declare
  bool adds_data = false;     // it may do more than remove data
  bool warms_values = false;

  // Adds the demand of a command, or of all commands in an |exec. With `counts_hot`, all values
  // that may be cold count as cold.
  void add(const StateMachine& machine, const Call& call, bool counts_hot);
};

}  // namespace holdfast::kv
