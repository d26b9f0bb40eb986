#pragma once

#include <memory>
#include <vector>

#include "tools/common/environment.hpp"

namespace holdfast::tools {

// Pauses all slot moves in a store while this object exists. The moves resume by themselves a few
// seconds after its destruction. Has no effect if the user lacks the permission for SHARD HOLD.
class SlotHold {
 public:
  SlotHold() = default;
  // Returns once any slot handovers that were already in progress have finished. Throws Failure.
  SlotHold(Environment& environment, const std::vector<Cluster*>& shards);

 private:
  // One task per shard renews the hold, so that a hanging shard can't make the other holds expire.
  std::vector<std::unique_ptr<Task>> renewals_;
};

}  // namespace holdfast::tools
