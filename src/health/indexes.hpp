#pragma once

#include <string>
#include <vector>

#include "health/metrics.hpp"

namespace holdfast::health {

IndexFacts sum_of_indexes(const std::vector<IndexSample>& indexes);
// Adds a problem for each member that has given an index up.
void check_indexes(const View& view, std::vector<Problem>& found);
// Adds the doctor's notes on the indexes, their building, and the documents that they lack.
void note_indexes(const View& view, std::vector<std::string>& notes);

}  // namespace holdfast::health
