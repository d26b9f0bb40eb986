#pragma once

#include "kv/commands/execution.hpp"
#include "kv/state/journal.hpp"
#include "kv/state/libraries.hpp"

namespace holdfast::kv {

// The ACL categories of SCRIPT and of the commands that run scripts. They are neither @read nor
// @write, because each command that a script calls is checked separately.
inline constexpr Categories kOnlyScripting = categories({"scripting"});

inline constexpr std::string_view kWorkRemedy =
    "Process the data in parts, for example with SCAN, SSCAN or ZSCAN";

// Estimates the memory that the data must take. The result is equal on all replicas; see
// kv/core/memory_budget.hpp. `state` is a State or an Execution.
template <class Parts>
std::uint64_t footprint_of(const Parts& state) {
  const std::uint64_t keys = state.databases.pinned_footprint();
  if (!has(state.rules, feature::kStateMemory)) return keys + state.libraries.bytes();
  return keys + state.libraries.memory() + state.scripts.memory_of_loaded() + state.users.memory() +
         state.databases.indexes().bytes();
}

// Returns the number that is compared with MemoryBudget::footprint_max. It is the footprint, unless
// the disks have less room left than the memory. Then it is footprint_max minus the room left on
// the disks, so that one comparison checks both limits.
std::uint64_t fill_of(const Execution& execution);
// The OOM error for data that does not fit. It says whether the memory or a disk is full.
Reply out_of_room(const Execution& execution);

// Executes a command that is part of a log entry.
Reply execute(const Command& command, Execution& execution, Args args);
// Executes a command as a read. REQUIRES: it has no WriteHandler.
Reply execute(const Command& command, const Reading& reading, Args args);
// Returns the ScratchLimit for one command of a read.
std::uint64_t scratch_bytes_max(const Reading& reading);
// Executes a read that needs only the keyspace. REQUIRES: it has no WriteHandler or ScriptHandler.
Reply execute(const Command& command, const Keyspace& keyspace, std::uint32_t rules,
              const ReadContext& context, Args args);
// Like execute(), for a client's whole request. `execution.executor` limits the request's work.
// Throws UnreadableValue; the caller must then undo the request if the journal is open.
Reply execute_request(const Command& command, Execution& execution, Args args);
// Like execute(), for a command in a transaction or script. The caller must then check
// `execution.budget`, and ignore the reply if a limit was reached. REQUIRES: the budget is set.
Reply execute_part(const Command& command, Execution& execution, Args args);
// The overload for reads. It also replaces the seed in `reading`, so that each command draws
// different random numbers.
Reply execute_part(const Command& command, Reading& reading, Args args);
// Whether an active import forbids this command outside an IMPORT STEP transaction. If so,
// import_refusal() makes the error.
bool is_refused_by_import(const Command& command, Args args);
Reply import_refusal(const ImportState& state);
// Returns an error if slots are moving, or if the slot ranges in `expected` differ from those that
// this shard owns.
std::optional<Reply> refuse_unsettled_slots(const ShardState& shards, Args expected);
// Whether this call of a script or function can be executed as a read. False if that is not known.
bool is_reading_script(const Call& call, const Scripts& scripts);
// Whether the call runs a script or function that has the flag no-writes.
bool has_no_writes_flag(const Call& call, const Scripts& scripts, const Libraries& libraries);
// Executes a request with ONCE. If it is a retry, returns the reply that its session has recorded.
Reply execute_once(const Call& call, Execution& execution);

}  // namespace holdfast::kv
