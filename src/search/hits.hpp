#pragma once

#include <vector>

#include "search/budget.hpp"
#include "search/column.hpp"

namespace holdfast::search {

struct Hit {
  DocumentId id;
  double score;
};

// Hits are sorted by id, without duplicates. Where a function has a parameter `within`, a non-null
// value restricts the result to those documents. The scores in `within` are ignored.
using Hits = std::vector<Hit>;

// Sorts the hits by id, and merges duplicates by adding their scores.
Hits in_order(Hits hits, const Hits* within, Budget& budget);
// Adds the scores of `other` to the hits with the same ids.
void add_scores(Hits& hits, const Hits& other, Budget& budget);
// Rounds the scores to float precision, so that adding them as doubles is exact in any order. Nodes
// may evaluate a query's conditions in different orders, but must get the same total scores.
void round_scores(Hits& hits);
void remove_hits(Hits& hits, const Hits& unwanted, Budget& budget);

}  // namespace holdfast::search
