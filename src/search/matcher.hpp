#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "search/corpus.hpp"
#include "search/hits.hpp"
#include "search/query.hpp"

namespace holdfast::search {

// Returns the documents in `scope` that match the query. For a KNN query, returns the k nearest.
Hits find_matches(const Corpus& corpus, const Query& query, const Scope& scope, Budget& budget);

// Estimates the nanoseconds for computing the distance to `vectors`. Only the number of bytes
// matters, because reading the vectors from memory takes longer than the arithmetic.
constexpr std::uint64_t distance_work(std::string_view vectors) {
  return price::kValue / 2 + vectors.size() / 10;
}

// Keeps the `count` smallest values passed to offer(), according to `Less`.
template <class T, class Less>
class Best {
 public:
  Best(std::uint64_t count, Less less, Budget& budget)
      : count_(count), less_(less), budget_(budget) {
    heap_.reserve(std::min<std::uint64_t>(count, 16));
  }

  void offer(T value) {
    if (heap_.size() == count_) {
      if (heap_.empty() || !less_(value, heap_.front())) return;
      std::pop_heap(heap_.begin(), heap_.end(), less_);
      heap_.pop_back();
    }
    budget_.spend(std::bit_width(heap_.size()) * price::kValue / 2);
    heap_.push_back(std::move(value));
    std::push_heap(heap_.begin(), heap_.end(), less_);
  }
  std::vector<T> take_sorted() {
    std::sort_heap(heap_.begin(), heap_.end(), less_);
    return std::move(heap_);
  }

 private:
  std::uint64_t count_;
  Less less_;
  Budget& budget_;
  std::vector<T> heap_;
};

}  // namespace holdfast::search
