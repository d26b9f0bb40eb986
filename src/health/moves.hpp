#pragma once

#include "health/checks.hpp"

namespace holdfast::health {

// Describes the running slot moves in one sentence. Empty if there are none.
std::string moves_text(const MoveFacts& moves);

// Reports stuck slot moves, and clock skew between shards that delays or prevents moves. `witness`
// holds the facts of the best-informed member; see witness_of_store().
std::vector<Problem> examine_moves(const Facts& witness);

}  // namespace holdfast::health
