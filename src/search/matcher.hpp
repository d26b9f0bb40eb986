#pragma once

#include "search/corpus.hpp"
#include "search/hits.hpp"
#include "search/query.hpp"

namespace holdfast::search {

// Returns the documents in `scope` that match the query. For a KNN query, returns the k nearest.
Hits find_matches(const Corpus& corpus, const Query& query, const Scope& scope, Budget& budget);

}  // namespace holdfast::search
