#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "kv/commands/execution.hpp"

// Memory limits for the state other than keys; see docs/memory.md. They are derived from the
// MemoryBudget in the request's batch, so they are equal on all replicas. They need rules that have
// feature::kStateMemory. Data loaded from a snapshot is not checked against them.

namespace holdfast::kv {

// Returns the size limit for one kind of definitions: loaded scripts, function libraries, or users.
// `bytes` is the current total size of that kind.
std::uint64_t definition_bytes_max(const Execution& execution, std::uint64_t bytes);
// Stops a request that would exceed definition_bytes_max(), and returns its OOM error. `remedy`
// names the command that frees this kind of memory.
Reply refuse_definition(Execution& execution, std::string_view kind, std::string_view remedy);

// The limit for the memory of Lua while it compiles a script or loads a library.
std::size_t compiler_bytes_max(const Execution* execution);  // `execution` is null for a read
// The limit for the total source size of the scripts that EVAL caches.
std::size_t evaluated_bytes_max(const Execution& execution);
// The limit for the replies that all sessions have recorded; see Sessions::displace().
std::size_t recorded_bytes_max(const Execution& execution);

}  // namespace holdfast::kv
