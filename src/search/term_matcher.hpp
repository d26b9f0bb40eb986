#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "search/corpus.hpp"
#include "search/hits.hpp"
#include "search/query.hpp"

namespace holdfast::search {

// Finds tags, words and phrases. Words get a score by BM25.
class TermMatcher {
 public:
  TermMatcher(const Corpus& corpus, Budget& budget) : corpus_(corpus), budget_(budget) {}

  // Returns about how many postings match() would read.
  std::uint64_t estimate(const HasTerm& test);
  Hits match(const HasTerm& test, const Hits* within);
  Hits match(const HasPhrase& test, const Hits* within);

 private:
  // The postings of one term in one field.
  struct Run {
    std::size_t field;
    std::string_view term;
    Postings::Range range;
  };
  using Runs = std::vector<Run>;

  void add_run(std::size_t field, std::string_view term, Runs& runs);
  void add_similar(std::size_t field, const HasTerm& test, Runs& runs);
  Runs runs_of(const HasTerm& test);
  Runs other_forms(const HasTerm& test, std::string_view stem);
  // Scores the runs as if they had the same term.
  Hits collect(const Runs& runs, const Hits* within);
  void score(Hits& frequencies, std::uint64_t postings);
  bool has_phrase(DocumentId id, const HasPhrase& test);

  const Corpus& corpus_;
  Budget& budget_;
};

}  // namespace holdfast::search
