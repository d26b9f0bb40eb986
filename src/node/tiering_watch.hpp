#pragma once

#include "base/prng.hpp"
#include "health/tiering.hpp"
#include "kv/machine/state_machine.hpp"
#include "replica/core/types.hpp"

namespace holdfast::node {

// Estimates how much memory data tiering would free, from random keys. Each step looks at a few
// keys, and their number does not depend on the amount of data.
class CoolableSample {
 public:
  void step(const kv::StateMachine& machine);
  // Returns zero until enough keys were seen.
  std::uint64_t bytes(const kv::StateMachine& machine) const;

 private:
  Prng prng_{1};
  std::uint64_t keys_ = 0;
  std::uint64_t coolable_bytes_ = 0;  // the sum over these keys
};

// Collects the facts about data tiering, also while tiering is off.
class TieringWatch {
 public:
  // This is meant to be called about twice a second.
  void update(Instant now, const kv::StateMachine& machine, const replica::TieringStatus& status,
              const health::MemoryFacts& memory);
  // Leaves out the fields that are figures; see frontend::tiering_figures().
  health::TieringFacts facts(const kv::StateMachine& machine,
                             const replica::TieringStatus& status) const;

 private:
  health::ColdReadMeter reads_;
  CoolableSample sample_;
};

}  // namespace holdfast::node
