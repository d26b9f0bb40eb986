#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "search/corpus.hpp"
#include "search/hits.hpp"
#include "search/query.hpp"

namespace holdfast::search {

// Estimates the nanoseconds for computing the distance to `vectors`. Only the number of bytes
// matters, because reading the vectors from memory takes longer than the arithmetic.
constexpr std::uint64_t distance_work(std::string_view vectors) {
  return price::kValue / 2 + vectors.size() / 10;
}

// Finds the documents whose vectors are near `near.vector`, by their exact distances. If the field
// has codes, it skips the documents whose lower bounds are too far.
class Neighbours {
 public:
  // The candidates are the documents in `within`, or all in `scope` if `within` is null.
  // REQUIRES: all arguments outlive this object.
  Neighbours(const Corpus& corpus, const Scope& scope, const NearVector& near, const Hits* within,
             Budget& budget);

  // Both functions keep the scores of `within`. Only one of them may be called, and only once.
  Hits in_radius();
  Hits nearest(std::uint64_t count);

 private:
  std::size_t candidate_count() const { return within_ ? within_->size() : corpus_.end(); }
  Hit candidate(std::size_t i) const {
    return within_ ? (*within_)[i] : Hit{static_cast<DocumentId>(i), 0};
  }

  // The candidates from `begin` to `end`, which have their codes in `block`.
  struct Group {
    const CodeBlock* block;
    std::uint32_t begin;
    std::uint32_t end;
  };
  std::vector<Group> groups_with_codes() const;
  void compute_bounds();
  template <class Visit>
  void for_each_within(const float& limit, const Visit& visit) const;
  Hits take_most_promising(std::uint64_t count);
  // Calls visit(hit, distance) for each candidate whose distance may be at most `limit`.
  template <class Visit>
  void measure_up_to(double limit, const Visit& visit);
  template <class Visit>
  void measure(const Hits& hits, const Visit& visit);

  const Corpus& corpus_;
  const Scope& scope_;
  const NearVector& near_;
  const Hits* within_;
  Budget& budget_;
  const VectorColumn& vectors_;
  // For each candidate, a lower bound on its distance. It is minus infinity if none is known, and
  // infinity if the candidate needs no further look. This is empty if no codes are used.
  std::vector<float> bounds_;
};

}  // namespace holdfast::search
