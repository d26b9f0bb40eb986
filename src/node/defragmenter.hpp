#pragma once

#include <cstdint>

#include "node/core/context.hpp"

namespace holdfast::node {

// Gives memory back after churn. When the heap's pages have much unused room, it walks through the
// data in short steps, and moves what lies in sparse pages; see collection::Compaction. It takes at
// most a quarter of the node's time.
//
// It also sweeps sorted sets after large removals. Writes may be refused until that is done, so
// this comes first, may take half of the time, and can't be turned off.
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
  Instant next_at_;  // of a step, or of a look at the heap
  Instant next_sweep_at_;
  bool is_walking_ = false;
  std::uint64_t seen_ = 0;  // blocks, in this walk
  std::uint64_t moved_ = 0;
  // The waste that the last walk could not mend. It is left alone for a while.
  std::uint64_t lasting_waste_ = 0;
  Instant lasting_until_;
};

}  // namespace holdfast::node
