#pragma once

#include <cstdint>

#include "kv/commands/execution.hpp"
#include "kv/core/memory_growth.hpp"

namespace holdfast::kv {

// Finds out what one write has added to the keys or removed from them. Create it before the write.
class WriteEffect {
 public:
  explicit WriteEffect(const Databases& databases);

  // Tells `growth` how the command has changed the keys since this object was created.
  void report(const Command& command, const Execution& execution, Args args,
              MemoryGrowth& growth) const;

 private:
  std::uint64_t footprint_;
  std::uint64_t coolable_bytes_;  // the part of `footprint_` that may be cold
  std::int64_t lasting_keys_;
  std::int64_t expiring_keys_;
};

}  // namespace holdfast::kv
