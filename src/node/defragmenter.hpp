#pragma once

#include <cstdint>

#include "node/core/context.hpp"

namespace holdfast::node {

// Has two background tasks:
// - Defragmentation starts when the heap's pages have much unused space. It walks through the data
//   in short steps, and moves allocations out of sparse pages; see collection::Compaction. It takes
//   at most a quarter of the node's time.
// - The sweep frees sorted-set members that are still allocated after a large removal. Writes may
//   be refused until that memory is free. So the sweep has priority, may take half of the node's
//   time, and can't be turned off.
class Defragmenter {
 public:
  explicit Defragmenter(Context& node) : node_(node) {}

  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  bool is_worthwhile(Instant now);
  void step();
  void sweep();

  Context& node_;
  Instant next_at_;  // when to take the next step, or to check the heap again
  Instant next_sweep_at_;
  bool is_walking_ = false;
  std::uint64_t seen_ = 0;  // blocks visited in this walk
  std::uint64_t moved_ = 0;
  // Wasted bytes that the last walk through the data could not reclaim. Until lasting_until_, they
  // don't count towards the threshold that starts another walk.
  std::uint64_t lasting_waste_ = 0;
  Instant lasting_until_;
};

}  // namespace holdfast::node
