#pragma once

#include <cstdint>

#include "kv/core/key_positions.hpp"

// Rules for a full memory that both the replicas and the connections need; see
// kv/commands/growth.hpp.

namespace holdfast::kv {

// No node fits into less memory than this. Operators and the tests of applications set such a
// `maxmemory` to get OOM errors on purpose. So commands are then refused by their flags, as in
// Redis, whether or not they would make the data larger.
inline constexpr std::uint64_t kRealMaxmemoryMin = 1 << 20;

// Whether the command takes something out of its first key, as LPOP and LMOVE do.
inline bool takes_out(const CommandSpec& spec) {
  return key_use(spec, static_cast<std::size_t>(spec.keys.first)).contains("delete");
}

}  // namespace holdfast::kv
