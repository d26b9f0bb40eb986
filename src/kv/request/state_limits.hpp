#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "kv/commands/execution.hpp"

// The limits of memory for the state beside the keys; see docs/memory.md. They follow from the
// MemoryBudget in the request's batch, so all replicas have the same. They refuse nothing before
// feature::kStateMemory, and never concern what a snapshot has.

namespace holdfast::kv {

// The definitions are of three kinds: loaded scripts, libraries and users. Returns the memory up to
// which this request may let a kind grow that takes `bytes` now.
std::uint64_t definition_bytes_max(const Execution& execution, std::uint64_t bytes);
// Ends a request that would exceed this, and returns its reply. `remedy` is a command.
Reply refuse_definition(Execution& execution, std::string_view kind, std::string_view remedy);

// The limit for the memory of Lua while it compiles a script or loads a library.
std::size_t compiler_bytes_max(const Execution* execution);  // null: the request is a read
// The limit for the sources of the scripts that EVAL keeps.
std::size_t evaluated_bytes_max(const Execution& execution);
// The limit for the replies that all sessions have recorded; see Sessions::displace().
std::size_t recorded_bytes_max(const Execution& execution);

}  // namespace holdfast::kv
