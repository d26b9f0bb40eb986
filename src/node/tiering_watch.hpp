#pragma once

#include "base/prng.hpp"
#include "health/tiering.hpp"
#include "kv/machine/state_machine.hpp"
#include "replica/core/types.hpp"

namespace holdfast::node {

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
  // Random keys, from which the watch estimates how much memory data tiering would free.
  struct KeySample {
    Prng prng{1};
    std::uint64_t keys = 0;
    std::uint64_t coolable_bytes = 0;  // the sum over these keys
  };
  // Adds a few keys to the sample. Their number does not depend on the amount of data.
  void sample_keys(const kv::StateMachine& machine);

  health::ColdReadMeter reads_;
  KeySample sample_;
};

}  // namespace holdfast::node
