#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>

#include "kv/core/cell_needs.hpp"
#include "kv/core/command.hpp"
#include "kv/store/entry.hpp"
#include "kv/store/loaded_values.hpp"

// Finds the parts of a list or stream that a command needs, and those that its reader needs next.

namespace holdfast::kv {

// Asks the command's row. REQUIRES: `entry` is a list or stream that is not cold as a whole, and
// its key is args[at].
CellNeeds cell_needs_of(const Command& command, const Entry& entry, Args args, std::size_t at,
                        std::uint32_t rules);

// Visits the stubs of the needed cells, until they weigh more than `weight_max`.
void for_each_needed_part(const Entry& entry, const CellNeeds& needs, std::uint64_t weight_max,
                          absl::FunctionRef<void(const PartStub&)> visit);

// Begins to read the parts after the needed cells, if their reader seems to go through the value.
void read_parts_ahead(const Entry& entry, const CellNeeds& needs, LoadedValues& loaded);

}  // namespace holdfast::kv
