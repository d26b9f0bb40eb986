#pragma once

#include "toolsim/promise.hpp"

// Two clients of the workload `search`. Each creates an index of its own.

namespace holdfast::sim {

// With this Config::turn_work_max, edit_conversations() can fill an index's backlog.
inline constexpr std::uint64_t kPacedTurnWork = 50'000;

// Sends bursts of short edits to long documents. When the last edit of a burst is acknowledged, the
// node's index must have read most of the others.
void edit_conversations(Promise& promise);

// Replaces vectors in an index that is large enough to use codes. A search for a vector whose write
// was acknowledged must find that vector.
void find_own_vectors(Promise& promise);

}  // namespace holdfast::sim
