#pragma once

#include <memory>
#include <vector>

#include "tools/common/environment.hpp"

namespace holdfast::tools {

// Keeps all slots of a store in place while it exists, and for some seconds after that. Moves go on
// by themselves then. For a user without the permission, it holds nothing.
class SlotHold {
 public:
  SlotHold() = default;
  // Returns when the slots that were changing hands already have arrived. Throws Failure.
  SlotHold(Environment& environment, const std::vector<Cluster*>& shards);

 private:
  // Each shard has a task, so that one that hangs does not let the others go on.
  std::vector<std::unique_ptr<Task>> renewals_;
};

}  // namespace holdfast::tools
