#pragma once

#include <string>
#include <vector>

#include "health/facts.hpp"

namespace holdfast::health {

// Adds a problem for each member that has abandoned a search index for lack of memory.
void check_indexes(const View& view, std::vector<Problem>& found);
// Adds notes for `holdfast doctor`: index sizes, build progress, and documents that failed to
// index.
void note_indexes(const View& view, std::vector<std::string>& notes);

}  // namespace holdfast::health
