#pragma once

#include <cstdint>
#include <optional>

#include "base/time.hpp"

namespace holdfast::replica {

// Tells a leader when to log another offset of the cluster time from Unix time; see
// kv::SetClockOffset. The cluster time minus that offset is the time that clients see.
//
//  - The offset rises if a majority of the wall clocks stays well behind the time that clients see.
//  - It falls if a majority stays well ahead. So clocks that were only behind for a while leave no
//    offset. It never falls below zero: ClusterClock then lets the cluster time catch up.
//
// Smaller differences are left to ClusterClock, too.
class OffsetWatch {
 public:
  // The times at one instant, in milliseconds. A wall clock time is zero if it is not known.
  struct Sample {
    std::uint64_t cluster_ms = 0;
    std::uint64_t offset_ms = 0;
    std::uint64_t own_ms = 0;     // this node's wall clock
    std::uint64_t agreed_ms = 0;  // see WallClocks::agreed_ms()
    std::uint64_t latest_ms = 0;  // see WallClocks::latest_ms()
  };

  // Returns the offset to propose, if any. To be called at least once a second.
  std::optional<std::uint64_t> add(Instant now, const Sample& sample);
  // True while the clocks ask for another offset, but not yet for long enough.
  bool is_waiting() const { return wish_.has_value(); }

 private:
  struct Wish {
    bool rises = false;
    Instant since;
    Instant seen_at;
  };
  std::optional<Wish> wish_;
};

}  // namespace holdfast::replica
