#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "search/corpus.hpp"
#include "search/hits.hpp"
#include "search/query.hpp"

namespace holdfast::search {

// Finds tags, words and phrases. Words get a score by BM25, and each tag gets 1.
class TermMatcher {
 public:
  TermMatcher(const Corpus& corpus, const char* language, Budget& budget)
      : corpus_(corpus), language_(language), budget_(budget) {}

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
  // Calls visit(id, payload) for the run's postings in id order. May skip ids not in `within`.
  template <class Visit>
  void visit(const Run& run, const Hits* within, const Visit& visit);
  std::uint64_t count_documents(const Run& run);
  // Returns the documents in `runs`, scored as if all their postings belonged to a single term.
  Hits collect(const Runs& runs, const Hits* within);
  void score(Hits& frequencies, std::uint64_t postings);
  // Returns those of the hits that have the phrase in this field.
  Hits with_phrase(const Hits& hits, std::size_t field, const std::vector<std::string>& terms);

  const Corpus& corpus_;
  const char* language_;
  Budget& budget_;
};

}  // namespace holdfast::search
