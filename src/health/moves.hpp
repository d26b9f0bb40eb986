#pragma once

#include "health/checks.hpp"

namespace holdfast::health {

// Says in one sentence which moves are under way. Empty if there are none.
std::string moves_text(const MoveFacts& moves);

// Finds the moves that are stuck, and the clocks that harm moves.
std::vector<Problem> examine_moves(const Facts& witness);

}  // namespace holdfast::health
