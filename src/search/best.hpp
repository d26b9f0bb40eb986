#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <utility>
#include <vector>

#include "search/budget.hpp"

namespace holdfast::search {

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
  // Returns the largest of the kept values, or null while there is room for more.
  const T* last_if_full() const {
    return heap_.size() == count_ && !heap_.empty() ? &heap_.front() : nullptr;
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
