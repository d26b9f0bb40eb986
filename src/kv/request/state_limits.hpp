#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/commands/execution.hpp"

// Memory limits for the state other than keys; see docs/memory.md. The limits are derived from the
// MemoryBudget that is logged with the request, so they are equal on all replicas. They apply only
// once feature::kStateMemory is in force, and not to data loaded from a snapshot.

namespace holdfast::kv {

// Returns the limit in bytes for one kind of definitions: loaded scripts, function libraries, or
// users. `bytes` is their current total size. The limit is `bytes` plus the growth that is allowed.
std::uint64_t definition_bytes_max(const Execution& execution, std::uint64_t bytes);
// Stops a request that would exceed definition_bytes_max(), and returns its OOM error. `remedy`
// names the command that frees this kind of memory.
Reply refuse_definition(Execution& execution, std::string_view kind, std::string_view remedy);

// Returns why the data would not fit into the members' memory without data tiering, if so.
std::optional<std::string> why_tiering_must_stay(const Execution& execution);
// Puts the setting data-tiering into effect. A shard that has copied `no` from the home shard keeps
// tiering until its own data fits.
void follow_tiering_setting(Execution& execution);
// Forgets the members' rooms. The data that is there keeps its room; see Tiering::disk_floor.
void set_tiering_without_rooms(Databases& databases, bool is_on, std::uint32_t rules);
// Newer rules count the data differently. This keeps the share of the room that the data takes.
void keep_room_of_old_rules(Databases& databases, std::uint32_t old_rules, std::uint32_t rules);

// The limit for the memory of Lua while it compiles a script or loads a library.
std::size_t compiler_bytes_max(const Execution* execution);  // `execution` is null for a read
// The limit for the total source size of the scripts that EVAL caches.
std::size_t evaluated_bytes_max(const Execution& execution);
// The limit for the total bytes of the replies that sessions have recorded for retries.
// Sessions::displace() enforces it.
std::size_t recorded_bytes_max(const Execution& execution);

}  // namespace holdfast::kv
