#pragma once

#include <vector>

#include "health/facts.hpp"

namespace holdfast::health {

// Reports a member whose data nears the end of its room in memory, or whose process nearly fills
// its machine.
void check_memory(const View& view, NodeId node, const Facts& facts, std::vector<Problem>& found);

}  // namespace holdfast::health
