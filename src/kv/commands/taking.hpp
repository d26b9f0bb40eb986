#pragma once

#include <span>
#include <string_view>

#include "kv/commands/execution.hpp"

namespace holdfast::kv {

// Reports the elements that a pop is about to remove from an end of the key, so that they can be
// held; see Holds. `items` are those of the reply, where each member of a sorted set is followed by
// its score. REQUIRES: the key still exists.
void note_taken(Execution& execution, std::string_view key, End end, std::span<const Reply> items);

}  // namespace holdfast::kv
