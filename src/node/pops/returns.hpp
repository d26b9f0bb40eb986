#pragma once

#include <cstdint>
#include <deque>

#include "base/number_set.hpp"
#include "base/slot_set.hpp"

namespace holdfast::node {

// Tracks the pops that this process has given back, until their elements have surely returned.
//
// The elements may be at any shard, and may be moving to another one. So each shard gets the
// settlement, and replies with the slots for which it has executed the returns. A pop is finished
// when these replies cover all slots.
class Returns {
 public:
  // Each call begins a new round.
  void add(const NumberSet& numbers);
  // A settlement that had all rounds up to `round` was executed for these slots. Returns the pops
  // that are finished now.
  NumberSet confirm(std::uint64_t round, const SlotSet& slots);

  bool empty() const { return rounds_.empty(); }
  std::uint64_t last_round() const { return last_round_; }
  NumberSet numbers() const;
  // Whether some pop still needs a confirmation for one of these slots.
  bool awaits(const SlotSet& slots) const;

 private:
  struct Round {
    std::uint64_t id = 0;
    NumberSet numbers = {};
    SlotSet unconfirmed = {};
  };

  std::deque<Round> rounds_;
  std::uint64_t last_round_ = 0;
};

}  // namespace holdfast::node
